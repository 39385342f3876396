// @ts-check
// Computes positions on the map, in SVG user units.

/** @import { Region } from './demo.js' */

/** @typedef {{ x: number, y: number }} Point */

/**
 * Returns the nth of `all` points around an ellipse, starting at the top left.
 * @returns {Point}
 */
function onEllipse(/** @type {Point} */ { x, y }, /** @type {number} */ rx, /** @type {number} */ ry, /** @type {number} */ n, /** @type {number} */ all) {
  const angle = Math.PI * ((2 * n - 1) / all - 0.5);
  return all === 1 ? { x, y } : { x: x + rx * Math.cos(angle), y: y + ry * Math.sin(angle) };
}

/**
 * Returns the map's size, and the positions of regions and nodes by name. The narrow layout fits up to three regions.
 * @param {Region[]} regions
 * @param {boolean} narrow
 */
export function layout(regions, narrow) {
  const wide = !narrow || regions.length > 3;
  const [width, height] = wide ? [880, 544] : [480, 512];
  /** @type {Map<string, Point>} */
  const at = new Map();
  // With three regions, the third is farther below the center than the others are above it, so shift them up.
  const [lift, ry] = regions.length === 3 ? [40, 200] : [-8, 168];
  const middle = { x: width / 2, y: height / 2 - lift };
  regions.forEach(({ name, nodes }, i) => {
    const centre = onEllipse(middle, wide ? 336 : 168, ry, i, regions.length);
    at.set(name, centre);
    nodes.forEach((node, j) => at.set(node, onEllipse({ x: centre.x, y: centre.y + (nodes.length > 2 ? 8 : 0) }, 40, 32, j, nodes.length)));
  });
  return { width, height, at };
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
