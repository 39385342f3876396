import Link from 'next/link';
import type { ReactNode } from 'react';
import { CartDrawer } from '@/components/cart-drawer';
import { CartStatus } from '@/components/cart-status';
import { ShopCart } from '@/components/shop-cart';
import { currentCustomer } from '@/lib/auth';
import { carts } from '@/lib/carts';
import { logOut } from './actions';
import './styles.css';

export const metadata = { title: 'Leaf & Kettle', description: 'An example shop built on cartd.' };

export const dynamic = 'force-dynamic';

export default async function Layout({ children }: { children: ReactNode }) {
  const [customer, snapshot] = await Promise.all([currentCustomer(), carts.snapshot({ quote: true })]);
  return (
    <html lang="en">
      <body>
        <ShopCart initial={snapshot}>
          <header className="site">
            <nav>
              <Link href="/" className="brand">Leaf &amp; Kettle</Link>
              {customer ? (
                <form action={logOut} className="account">
                  <bdi>{customer.name}</bdi>
                  <button className="link">Log out</button>
                </form>
              ) : (
                <Link href="/login">Log in</Link>
              )}
              <CartDrawer />
            </nav>
            <CartStatus />
          </header>
          <main>{children}</main>
          <footer>An example shop built on cartd. Nothing is shipped.</footer>
        </ShopCart>
      </body>
    </html>
  );
}
