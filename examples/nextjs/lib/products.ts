import { db } from './db';
import { shopURL } from './settings';

export type Product = { sku: string; title: string; description: string; price: number; stock: number; booked: number };

export const allProducts = () => db().all('SELECT * FROM products ORDER BY rowid') as Product[];

export const findProducts = (skus: string[]) =>
  db().all('SELECT * FROM products WHERE sku IN (SELECT value FROM json_each(?))', JSON.stringify(skus)) as Product[];

export const imageOf = ({ sku }: Product) => `${shopURL}/products/${sku.toLowerCase()}.svg`;
