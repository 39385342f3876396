import { formatMoney } from 'cartd-client/ui';
import { AddButton } from '@/components/cart-forms';
import { allProducts, imageOf } from '@/lib/products';

export default function Products() {
  return (
    <>
      <section className="intro">
        <h1>Everything for a slow cup of tea</h1>
        <p>Take 10% off with the code <strong>WELCOME10</strong>. Buy four of anything, and each costs 15% less.</p>
      </section>
      <ul className="products">
        {allProducts().map((product) => (
          <li key={product.sku}>
            <img src={imageOf(product)} alt="" width={400} height={300} />
            {product.stock > 0 && product.stock < 10 && <span className="scarce">Only {product.stock} left</span>}
            <h2>{product.title}</h2>
            <p className="muted">{product.description}</p>
            <div className="buy">
              <strong>{formatMoney({ amount: product.price, currency: 'EUR' })}</strong>
              {product.stock > 0 ? (
                <AddButton sku={product.sku} preview={{ title: product.title, image_url: imageOf(product), unit_price: { amount: product.price, currency: 'EUR' } }} />
              ) : (
                <span className="muted">Sold out</span>
              )}
            </div>
          </li>
        ))}
      </ul>
    </>
  );
}
