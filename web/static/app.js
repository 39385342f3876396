// @ts-check
// The entry point of a node's page.
import { shop } from './lib/catalog.js';
import { show } from './lib/shell.js';
import { Storefront } from './views/storefront.js';

show([{ path: '/', title: shop, view: Storefront }]);
