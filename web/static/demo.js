// @ts-check
// The entry point of the demo's page. Views other than the shop are loaded on first use.
import { computed } from './vendor/signals.js';
import { connected } from './lib/demo.js';
import './lib/samples.js'; // Start sampling now, so that the load charts have history.
import { lazy, show } from './lib/shell.js';
import { Shop } from './views/shop.js';

show([
  { path: '/', title: 'Shop', view: Shop },
  { path: '/login', title: 'Login', view: lazy(async () => (await import('./views/login.js')).Login) },
  { path: '/race', title: 'Race', view: lazy(async () => (await import('./views/race.js')).Race) },
  { path: '/map', title: 'Map', view: lazy(async () => (await import('./views/map.js')).RegionMap) },
  { path: '/load', title: 'Load', view: lazy(async () => (await import('./views/load.js')).Load) },
  { path: '/tour', title: 'Tour', view: lazy(async () => (await import('./views/tour.js')).Tour) },
], computed(() => (connected.value ? '' : 'The demo is not responding. Is it still running?')));
