// @ts-check
// Product pictures: solid shapes on a 96 × 96 grid, lit from the top left, with the ground at y = 80. Each takes its
// main color as an argument, because products come in several colors.
import { html } from '../vendor/html.js';

/** @import { ComponentChildren, VNode } from '../vendor/preact.js' */

const paper = '#fdf7ec';
const steel = '#c6d0d7';
const wood = '#c88d57';
const glass = '#cfe3ea';
const leaf = '#5b9a73';
const gold = '#efb54d';
const ink = '#35424f';
/** The color of thin black parts. It is lighter in dark mode, to stay visible against the tile. */
const rod = 'light-dark(#35424f, #93a3b0)';

// --- shapes, as path data -------------------------------------------------------------------------

/** A rounded rectangle with corner radius r at the top and foot at the bottom. */
function box(/** @type {number} */ x, /** @type {number} */ y, /** @type {number} */ w, /** @type {number} */ h, r = 0, foot = r) {
  return `M${x + r} ${y}h${w - 2 * r}a${r} ${r} 0 0 1 ${r} ${r}v${h - r - foot}a${foot} ${foot} 0 0 1 ${-foot} ${foot}h${2 * foot - w}a${foot} ${foot} 0 0 1 ${-foot} ${-foot}v${r + foot - h}a${r} ${r} 0 0 1 ${r} ${-r}z`;
}

function disc(/** @type {number} */ x, /** @type {number} */ y, /** @type {number} */ r, ry = r) {
  return `M${x - r} ${y}a${r} ${ry} 0 1 1 ${2 * r} 0a${r} ${ry} 0 1 1 ${-2 * r} 0z`;
}

/** A polygon "x,y x,y …" whose corners are rounded, starting at distance r from each corner. */
function polygon(/** @type {string} */ corners, r = 3) {
  const points = corners.split(' ').map((corner) => corner.split(',').map(Number));
  /** The point at distance r from a toward b, but no more than halfway. */
  const towards = (/** @type {number[]} */ a, /** @type {number[]} */ b) => {
    const part = Math.min(0.5, r / Math.hypot(b[0] - a[0], b[1] - a[1]));
    return a.map((from, i) => (from + (b[i] - from) * part).toFixed(1)).join(' ');
  };
  const path = points.map((point, i) => {
    const before = points.at(i - 1) ?? point;
    const after = points[(i + 1) % points.length];
    return `${towards(point, before)}Q${point.join(' ')} ${towards(point, after)}`;
  });
  return `M${path.join('L')}z`;
}

// --- fills and strokes ----------------------------------------------------------------------------

const shade = { fill: '#101c2b', 'fill-opacity': 0.17 };
const shine = { fill: '#fff', 'fill-opacity': 0.35 };

/**
 * A filled shape with the details `on` drawn over it. The shadow covers the part of the shape that a copy moved by
 * `depth` toward the light leaves exposed. Everything must stay within the grid, so that the clip path is measured from
 * the grid's corner.
 */
const solid = (/** @type {string} */ colour, /** @type {string} */ d, depth = 4, /** @type {ComponentChildren} */ on = null) => html`
  <g clip-path=${`path("${d}")`}>
    <rect width="96" height="96" fill=${colour} />
    ${on}
    ${depth > 0 && html`<path ...${shade} fill-rule="evenodd" d=${`M${depth} ${depth / 2}h96v96h-96z${d}`} transform=${`translate(${-depth} ${-depth / 2})`} />`}
  </g>`;

/** A stroke with round ends. */
const stroke = (/** @type {string} */ colour, /** @type {number} */ width, /** @type {string} */ d) => html`
  <path fill="none" stroke=${colour} stroke-width=${width} stroke-linecap="round" stroke-linejoin="round" d=${d} />`;

const flat = (/** @type {string} */ colour, /** @type {string} */ d) => html`<path fill=${colour} d=${d} />`;
const dark = (/** @type {string} */ d) => html`<path ...${shade} d=${d} />`;
const light = (/** @type {string} */ d) => html`<path ...${shine} d=${d} />`;
const ground = (/** @type {number} */ width) => dark(disc(48, 80, width / 2, 2.5));

// --- the pictures ---------------------------------------------------------------------------------

/** @type {Record<string, (colour: string) => VNode>} */
export const pictures = {
  tee: (c) => html`
    ${solid(c, polygon('35,18 41,24 55,24 61,18 70,21 86,36 76,48 67,42 67,79 29,79 29,42 20,48 10,36 26,21'))}
    ${dark('M35 18.5Q48 31 61 18.5L64 19.5Q48 36 32 19.5z')}
    ${dark(box(53, 40, 9, 10, 0, 3))}`,

  beanie: (c) => html`
    ${solid(paper, disc(48, 19, 8), 3)}
    ${solid(c, 'M20 66C20 38 30 24 48 24S76 38 76 66z', 6)}
    ${stroke('#101c2b2b', 1.5, 'M34 33C30 40 28 50 28 58M44 29C41 38 40 48 40 58M54 29C56 38 57 48 57 58')}
    ${solid(c, box(15, 56, 66, 20, 7))}
    ${light(box(15, 56, 66, 20, 7))}
    ${stroke('#101c2b2b', 2, 'M24 62v8M32 62v8M40 62v8M48 62v8M56 62v8M64 62v8M72 62v8')}`,

  socks: (c) => html`
    <g transform="translate(23 5)">${sock(c)}${dark('M33 14h20v34q0 5-4 9L33 72q-6 5-12 1t-2-11l14-15z')}</g>
    <g transform="translate(8 1)">${sock(c)}</g>`,

  sneakers: (c) => html`
    ${ground(72)}
    ${solid(c, 'M14 70V36q0-4 4-3c6 4 12 4 17-1q3-3 6 0l20 19c5 4 23 3 23 19z', 5, flat(paper, 'M61 50h30v20H66c1-8-1-13-5-20z'))}
    ${stroke(paper, 3, 'M41 44l7-6M48 50l7-6M55 56l5-6')}
    ${solid(paper, box(11, 68, 75, 11, 3, 5), 3, flat(c, box(11, 72, 75, 2)))}`,

  backpack: (c) => html`
    ${ground(56)}
    ${stroke(rod, 4, 'M39 22v-4q0-5 5-5h8q5 0 5 5v4')}
    ${solid(c, box(17, 48, 62, 28, 7), 3)}
    ${solid(c, box(23, 18, 50, 62, 19, 9), 5)}
    ${dark('M23 42h50v4H23z')}
    ${solid(c, box(30, 50, 36, 24, 6))}
    ${stroke(paper, 2, 'M35 57h26')}
    ${flat(wood, box(45, 54, 6, 9, 2))}`,

  umbrella: (c) => html`
    ${stroke(steel, 3, 'M48 12v54')}
    ${stroke(wood, 5, 'M48 62v10q0 7-7 7t-7-7')}
    ${solid(c, 'M10 51C10 30 26 17 48 17S86 30 86 51Q79 45 73 51Q61 43 48 51Q35 43 23 51Q17 45 10 51z', 5)}
    ${light('M48 17C36 23 24 35 23 51Q35 43 48 51z')}
    ${dark('M48 17C60 23 72 35 73 51Q79 45 86 51C86 30 70 17 48 17z')}`,

  sunglasses: (c) => html`
    ${stroke(c, 5, 'M42 42q6-5 12 0')}
    ${solid(c, polygon('4,31 45,35 47,46 41,64 20,66 9,54', 7), 3)}
    ${solid(c, polygon('92,31 51,35 49,46 55,64 76,66 87,54', 7), 3)}
    ${flat(ink, polygon('13,38 40,40 41,47 37,58 22,60 15,51', 5))}${flat(ink, polygon('83,38 56,40 55,47 59,58 74,60 81,51', 5))}
    ${light('M19 41l9 .7-7 14.3-4-5zM61 42l8-.5-7 16-2.5-5z')}`,

  mug: (c) => html`
    ${ground(52)}
    ${stroke(c, 6, 'M64 42h6q10 0 10 11t-10 11h-6')}
    ${solid(c, box(20, 32, 46, 48, 2, 11), 6)}
    ${flat(rod, box(18, 30, 50, 5, 2.5))}
    ${light(box(26, 41, 4, 26, 2))}
    ${stroke(steel, 3, 'M36 23q-4-4 0-8t0-7M50 23q-4-4 0-8t0-7')}`,

  teapot: (c) => html`
    ${ground(48)}
    ${stroke(wood, 5, 'M70 42c16-5 18 22 0 24')}
    ${solid(c, polygon('30,64 8,38 17,36 36,50', 2), 3)}
    ${solid(c, 'M20 58C20 42 31 34 47 34S74 42 74 58 62 80 54 80H40C32 80 20 74 20 58z', 6)}
    ${dark('M30 38q17 8 34 0l3 2q-20 10-40 0z')}
    ${solid(c, 'M31 36C32 29 39 26 47 26S62 29 63 36Q47 42 31 36z', 3)}
    ${solid(wood, disc(47, 22, 5), 2)}`,

  moka: (c) => html`
    ${ground(40)}
    ${stroke(rod, 6, 'M62 28h12q3 0 3 4l-2 18')}
    ${solid(steel, polygon('30,24 66,24 60,50 36,50', 2), 0)}
    ${solid(steel, polygon('32,24 22,27 33,38', 1), 0)}
    ${dark('M54 24h11l-5 26h-8z')}${light('M32 24h8l2 26h-6z')}
    ${solid(c, polygon('36,54 60,54 67,80 29,80', 2), 0)}
    ${dark('M52 54h8l6.5 26H55z')}${light('M36 54h6l-3 26h-9z')}
    ${flat(ink, box(34, 49, 28, 6, 2))}
    ${solid(steel, polygon('30,24 48,15 66,24', 2), 0)}${dark('M48 16l17 8H54z')}
    ${flat(rod, disc(48, 13, 4))}`,

  coffee: (c) => html`
    ${ground(48)}
    ${solid(c, polygon('26,24 70,24 74,80 22,80', 3), 6)}
    ${solid(c, box(26, 14, 44, 13, 2), 0)}${dark(box(26, 21, 44, 6))}
    ${flat(steel, box(23, 17, 50, 3, 1.5))}
    ${flat(paper, disc(48, 54, 14))}
    <g transform="rotate(35 48 54)">${flat('#7a4f36', disc(48, 54, 6, 9))}${stroke(paper, 2, 'M48 46q-4 4 0 8t0 8')}</g>`,

  honey: (c) => html`
    ${ground(50)}
    ${solid(gold, box(23, 30, 50, 50, 10, 12), 6)}
    ${light(box(28, 38, 4, 30, 2))}
    ${solid(c, box(26, 17, 44, 13, 4, 2), 4)}
    ${flat(paper, polygon('48,40 62,48 62,64 48,72 34,64 34,48', 3))}
    ${flat(gold, polygon('48,47 56,51.5 56,60.5 48,65 40,60.5 40,51.5', 2))}`,

  bottle: (c) => html`
    ${ground(34)}
    ${stroke(rod, 4, 'M40 22v-6q0-5 5-5h6q5 0 5 5v6')}
    ${solid(c, 'M39 28h18q9 4 9 14v32q0 6-6 6H36q-6 0-6-6V42q0-10 9-14z', 6)}
    ${solid(steel, box(37, 19, 22, 10, 3, 1), 4)}
    ${light(box(35, 44, 4, 26, 2))}${dark(box(30, 70, 36, 2))}`,

  lamp: (c) => html`
    ${dark(disc(32, 80, 16, 2.5))}
    <path fill=${gold} fill-opacity=".35" d="M54 42L44 80H88L74 42z" />
    ${stroke(rod, 4, 'M32 76L20 48L46 26')}
    ${solid(c, polygon('40,22 54,12 82,42 46,42', 5), 5)}
    ${flat(gold, 'M56 42h16a8 8 0 0 1-16 0z')}
    ${flat(rod, disc(20, 48, 4))}
    ${solid(c, box(18, 74, 28, 6, 4, 1), 3)}`,

  plant: (c) => html`
    ${ground(36)}
    ${blade('M48 62C38 46 40 22 48 8C56 22 58 46 48 62z')}
    ${blade('M46 62C28 54 20 38 18 22C34 28 46 42 46 62z')}
    ${blade('M50 62C50 42 62 28 78 22C76 38 68 54 50 62z')}
    ${blade('M46 64C32 64 20 58 12 46C28 44 40 50 46 64z')}
    ${blade('M50 64C56 50 68 44 84 46C76 58 64 64 50 64z')}
    ${solid(c, polygon('32,62 64,62 60,80 36,80', 2), 5)}
    ${solid(c, box(29, 57, 38, 8, 2), 3)}`,

  cactus: (c) => html`
    ${ground(36)}
    ${stroke(leaf, 9, 'M40 50H32q-4 0-4-4V36')}
    ${stroke(leaf, 9, 'M56 44h8q4 0 4-4V30')}
    ${solid(leaf, box(37, 14, 22, 54, 11, 0), 5)}
    ${stroke('#ffffff66', 1.5, 'M44 24v4M44 36v4M44 48v4M52 30v4M52 42v4M52 54v4')}
    ${solid('#eeaaa0', disc(48, 14, 5), 2)}
    ${solid(c, polygon('32,62 64,62 60,80 36,80', 2), 5)}
    ${solid(c, box(29, 58, 38, 8, 2), 3)}`,

  candle: (c) => html`
    ${ground(44)}
    ${solid(glass, box(26, 38, 44, 42, 2, 7), 0)}
    ${solid(c, box(29, 46, 38, 31, 1, 5), 5)}
    ${stroke(rod, 2, 'M48 46v-7')}
    ${flat(gold, 'M48 14C54 23 57 27 57 32A9 9 0 0 1 39 32C39 27 42 23 48 14z')}
    ${flat(paper, 'M48 26C51 30 52 32 52 35A4 4 0 0 1 44 35C44 32 45 30 48 26z')}
    ${flat(paper, box(38, 54, 20, 14, 2))}${dark(box(42, 59, 12, 2, 1))}${dark(box(44, 63, 8, 2, 1))}`,

  clock: (c) => html`
    ${ground(44)}
    ${stroke(rod, 5, 'M30 72l-5 7M66 72l5 7M48 20v-6')}
    ${solid(gold, 'M17 34A14 14 0 0 1 39 19z', 3)}
    ${solid(gold, 'M79 34A14 14 0 0 0 57 19z', 3)}
    ${solid(c, disc(48, 49, 29), 5)}
    ${flat(paper, disc(48, 49, 22))}
    ${stroke(ink, 2, 'M48 31v2M48 65v2M30 49h2M64 49h2')}
    ${stroke(ink, 3.5, 'M48 49V37M48 49l8 5')}`,

  armchair: (c) => html`
    ${ground(68)}
    ${stroke(wood, 5, 'M26 70l-3 9M70 70l3 9')}
    ${solid(c, box(24, 18, 48, 50, 15, 2), 5)}
    ${flat(c, box(24, 62, 48, 10))}
    ${solid(c, box(27, 49, 42, 15, 5), 4)}${light(box(27, 49, 42, 15, 5))}
    ${solid(c, box(12, 42, 17, 32, 8, 5), 3)}
    ${solid(c, box(67, 42, 17, 32, 8, 5), 3)}`,

  notebook: (c) => html`
    <g transform="rotate(-6 48 48)">
      ${flat(paper, box(25, 16, 50, 66, 4))}${dark(box(25, 16, 50, 66, 4))}
      ${solid(c, box(22, 14, 50, 66, 4), 0)}
      ${dark('M22 18a4 4 0 0 1 4-4h5v66h-5a4 4 0 0 1-4-4z')}
      ${flat(paper, box(38, 26, 22, 15, 2))}${dark(box(42, 31, 14, 2, 1))}${dark(box(42, 35, 9, 2, 1))}
      ${flat(ink, box(64, 14, 3.5, 66))}
    </g>`,

  pencils: (c) => html`
    ${pencil(20, 18, c)}${pencil(40, 10, gold)}${pencil(60, 22, '#4b87b3')}`,

  print: (c) => html`
    ${solid(wood, box(20, 12, 56, 68, 2), 3)}
    ${flat(paper, box(25, 17, 46, 58))}${flat(c, box(30, 22, 36, 40))}
    ${flat(gold, disc(56, 33, 5))}${flat(leaf, 'M30 62V52l11-13 12 15 5-5 8 8v5z')}
    ${stroke(ink, 1.2, 'M52 70l3-4 1 4 3-2 6 1')}`,

  headphones: (c) => html`
    ${stroke(rod, 6, 'M20 58V46a28 28 0 0 1 56 0v12')}
    ${stroke(c, 6, 'M30 24a28 28 0 0 1 36 0')}
    ${solid(c, box(11, 48, 19, 30, 8), 4)}
    ${solid(c, box(66, 48, 19, 30, 8), 4)}
    ${flat(rod, box(27, 50, 7, 26, 3))}${flat(rod, box(62, 50, 7, 26, 3))}`,

  radio: (c) => html`
    ${ground(70)}
    ${stroke(steel, 3, 'M66 34L80 12')}
    ${stroke(wood, 4, 'M26 34v-6q0-4 4-4h28q4 0 4 4v6')}
    ${solid(c, box(12, 33, 72, 45, 8), 5)}
    ${flat(paper, disc(33, 56, 15))}${flat(ink, disc(33, 56, 11))}${light(disc(33, 56, 4))}
    ${flat(paper, box(54, 42, 24, 10, 2))}${stroke('#d9624d', 2, 'M63 43v8')}
    ${solid(ink, disc(60, 65, 5), 1)}${solid(ink, disc(73, 65, 5), 1)}`,

  camera: (c) => html`
    ${ground(68)}
    ${flat(rod, box(20, 25, 12, 8, 2))}
    ${solid(steel, box(34, 20, 28, 16, 5, 0), 4)}
    ${solid(steel, box(12, 30, 72, 48, 8), 5, flat(c, 'M12 42h72v26H12z'))}
    ${flat(paper, disc(48, 55, 19))}${flat(ink, disc(48, 55, 16))}
    ${flat('#4b87b3', disc(48, 55, 10))}${light(disc(44, 51, 4))}
    ${flat(gold, disc(74, 36, 3))}`,
};

const sock = (/** @type {string} */ c) => solid(c, 'M33 14h20v34q0 5-4 9L33 72q-6 5-12 1t-2-11l14-15z', 4, html`
  ${flat(paper, 'M30 20h26v4H30zM30 28h26v4H30z')}
  ${flat(paper, disc(20, 71, 9))}`);

const blade = (/** @type {string} */ d) => solid(leaf, d, 3);

/** A pencil whose point is at (x + 8, y). */
const pencil = (/** @type {number} */ x, /** @type {number} */ y, /** @type {string} */ c) => html`
  ${flat('#f0cfa0', `M${x + 8} ${y}l8 17h-16z`)}${flat(ink, `M${x + 8} ${y}l3 6.5h-6z`)}
  ${flat(c, box(x, y + 16, 16, 57 - y))}
  ${light(box(x, y + 16, 5, 57 - y))}${dark(box(x + 11, y + 16, 5, 57 - y))}
  ${flat(steel, box(x, 72, 16, 4))}${solid('#eeaaa0', box(x, 76, 16, 7, 0, 3), 3)}`;
