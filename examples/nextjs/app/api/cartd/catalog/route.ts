import { catalogEndpoint } from 'cartd-client/server';
import { findProducts, imageOf } from '@/lib/products';

export const POST = catalogEndpoint(({ items }) => ({
  items: findProducts(items.map(({ sku }) => sku)).map((product) => ({
    sku: product.sku,
    title: product.title,
    image_url: imageOf(product),
    unit_price: product.price,
    max_quantity: Math.max(product.stock, 0), // warns early, when the shopper adds too many
    sales_limit: product.stock + product.booked, // exact, even while a sale's webhook is late; see `saveOrder`
  })),
}));
