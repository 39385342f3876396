// @ts-check
// Shows a list of the API, a page at a time.
import { useState } from '../vendor/hooks.js';
import { html } from '../vendor/html.js';
import { list } from './api.js';
import { Failure, useAction, useLoad } from './loading.js';
import { Table } from './tables.js';

/** @import { Items, Query } from './api.js' */
/** @import { Row } from './tables.js' */

/** The least number of rows to show at a time, if the list has that many. */
const enough = 50;

/**
 * A table that grows with each click on "Show more".
 * @template {keyof Items} Name
 * @param {object} props
 * @param {Name} props.name
 * @param {Query} props.filters
 * @param {(item: Items[Name]) => boolean} [props.keep]
 * @param {(item: Items[Name]) => Row} props.row
 * @param {(items: Items[Name][]) => string} [props.summary]
 * @param {string} props.empty the text for an empty list
 */
export function PagedTable({ name, filters, keep, row, summary, empty }) {
  const { value: first, placeholder } = useLoad((signal) => list(name, filters, { signal, enough, keep }));
  const [later, setLater] = useState(/** @type {NonNullable<typeof first>[]} */ ([]));
  const cursor = (later.at(-1) ?? first)?.cursor;
  const more = useAction(async () => setLater([...later, await list(name, filters, { cursor, enough, keep })]));
  if (!first) return placeholder;

  const items = [first, ...later].flatMap((page) => page.items);
  if (items.length === 0) return html`<p class="nothing">${empty}</p>`;
  return html`
    ${summary && html`<p class="callout"><strong>${summary(items)}${cursor && ' so far'}</strong></p>`}
    <${Table} rows=${items.map(row)} />
    <${Failure} error=${more.error} />
    ${cursor && html`<button class="more" aria-disabled=${more.busy} onClick=${more.run}>Show more</button>`}`;
}
