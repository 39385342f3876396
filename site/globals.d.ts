// The scripts in assets share these through globals, because browsers load no modules from file:// URLs.

/** The text from one heading to the next. */
interface SearchEntry {
  /** Relative to the site's root. */
  url: string;
  /** The title of the page. */
  page: string;
  heading: string;
  text: string;
  /** The flags, fields or errors that its tables describe. */
  names: string;
  /** What the index says about the page. Only a page's first entry has it. */
  summary?: string;
  /** Multiplies the entry's score. */
  weight: number;
}

declare const searchEntries: SearchEntry[];
declare const MiniSearch: typeof import('minisearch').default;
