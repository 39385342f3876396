import { backoff, baseURL, retryAfterOf, sleep } from '../request.js';

/**
 * Loads a translation or the address formats from a node, and retries until that succeeds. They are JSON, because a
 * page's Content Security Policy may allow no other script than /cartd.js.
 */
export async function loadData<T>(url: string, name: string): Promise<T> {
  for (let failures = 0; ; failures++) {
    const response = await fetch(`${baseURL(url)}/cartd-data/${name}.json`).catch(() => {});
    const data = response?.ok && (await response.json().catch(() => {}));
    if (data) return data;
    await sleep(retryAfterOf(response) + backoff(3 + failures, 60_000));
  }
}
