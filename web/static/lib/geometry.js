// @ts-check
// Computes positions on the map, in SVG user units.

/** @import { Region } from './demo.js' */

/** @typedef {{ x: number, y: number }} Point */

/** The height of the labels below the lowest stores. */
const storeLabels = 52;

/**
 * Returns the nth of `all` points around an ellipse, starting at the top left.
 * @returns {Point}
 */
function onEllipse(/** @type {Point} */ { x, y }, /** @type {number} */ rx, /** @type {number} */ ry, /** @type {number} */ n, /** @type {number} */ all) {
  const angle = Math.PI * ((2 * n - 1) / all - 0.5);
  return all === 1 ? { x, y } : { x: x + rx * Math.cos(angle), y: y + ry * Math.sin(angle) };
}

/** Returns the name under which the layout has a store. The store's own name is that of its region or node. */
export const storeKey = (/** @type {string} */ name) => `store-${name}`;

/** Returns the name under which the layout has the label of a region's stores. */
export const labelKey = (/** @type {string} */ region) => `label-${region}`;

/**
 * Returns the map's size, and the positions of regions, nodes and stores by name. The narrow layout fits up to three regions.
 * @param {Region[]} regions
 * @param {boolean} narrow
 */
export function layout(regions, narrow) {
  const wide = !narrow || regions.length > 3;
  const [width, height] = wide ? [880, 544] : [480, 512];
  /** @type {Map<string, Point>} */
  const at = new Map();
  // With three regions, the third is farther below the center than the others are above it, so shift them up.
  // With four, two pairs lie above each other, and need room for the stores between them.
  const [lift, ry] = { 3: [40, 200], 4: [-8, 224] }[regions.length] ?? [-8, 168];
  const middle = { x: width / 2, y: height / 2 - lift };
  regions.forEach(({ name, nodes }, i) => {
    const centre = onEllipse(middle, wide ? 336 : 168, ry, i, regions.length);
    at.set(name, centre);
    nodes.forEach((node, j) => at.set(node, onEllipse({ x: centre.x, y: centre.y + (nodes.length > 2 ? 8 : 0) }, 40, 32, j, nodes.length)));

    // Stores lie on the region's lower edge: its database in the middle, or those of its nodes in a row.
    const spacing = Math.min(80, 104 / (nodes.length - 1));
    at.set(storeKey(name), { x: centre.x, y: centre.y + 88 });
    nodes.forEach((node, j) => at.set(storeKey(node), { x: centre.x + spacing * (j - (nodes.length - 1) / 2), y: centre.y + (nodes.length > 2 ? 92 : 78) }));

    // In the narrow layout, the label makes room for those of the links.
    const outward = wide ? 0 : 32 * Math.sign(Math.round(centre.x - middle.x));
    at.set(labelKey(name), { x: centre.x + outward, y: centre.y + 124 });
  });
  return { width, height: height + storeLabels, at };
}

/**
 * Returns a line from a to b, shortened by `gap` at both ends and offset by `aside` to the right of its direction.
 * @returns {string} path data
 */
export function lane(/** @type {Point} */ a, /** @type {Point} */ b, /** @type {number} */ gap, /** @type {number} */ aside) {
  const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
  const [dx, dy] = [(b.x - a.x) / length, (b.y - a.y) / length];
  const point = (/** @type {Point} */ { x, y }, /** @type {number} */ along) => `${(x + along * dx - aside * dy).toFixed(1)} ${(y + along * dy + aside * dx).toFixed(1)}`;
  return `M${point(a, gap)}L${point(b, -gap)}`;
}
