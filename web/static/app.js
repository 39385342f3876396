// @ts-check
// The page of a node.
import { shop } from './lib/catalogue.js';
import { show } from './lib/shell.js';
import { Storefront } from './views/storefront.js';

show([{ path: '/', title: shop, view: Storefront }]);
