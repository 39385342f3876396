// @ts-check
// Tests cartload's HTML reports, which are in REPORT_DIR.
import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';
import { inBrowser } from './harness.js';

for (const name of ['run', 'launch']) {
  for (const width of [390, 1366]) {
    inBrowser(`the report of a ${name} fits ${width} pixels`, { viewport: { width, height: 844 } }, async (page) => {
      await page.goto(pathToFileURL(`${process.env.REPORT_DIR}/${name}.html`).href);
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width, 'the page scrolls sideways');

      const labels = await page.locator('svg text:visible').evaluateAll((all) => all.map((label) => label.getBoundingClientRect().toJSON()));
      assert.ok(labels.length > 0, 'the charts have no labels');
      for (const label of labels) {
        assert.ok(label.left >= 0, 'a label of a chart is cut off');
        assert.ok(label.height >= 10, `a label of a chart is only ${label.height} pixels high`);
      }
    });
  }
}
