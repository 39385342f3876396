import { db } from './db';
import { shopURL } from './settings';

export type Product = { sku: string; title: string; description: string; price: number; stock: number; booked: number };

export const allProducts = () => db().prepare('SELECT * FROM products ORDER BY rowid').all() as Product[];

export const findProducts = (skus: string[]) =>
  db().prepare('SELECT * FROM products WHERE sku IN (SELECT value FROM json_each(?))').all(JSON.stringify(skus)) as Product[];

export const imageOf = ({ sku }: Product) => `${shopURL}/products/${sku.toLowerCase()}.svg`;
