'use client';
import { useCart } from 'cartd-client/react';
import { useRef, useState, type MouseEvent } from 'react';
import { CartContents } from './cart-contents';
import { CartStatus } from './cart-status';

/** The badge, which opens the cart in a drawer. Without JavaScript, it is a link to the cart page. */
export function CartDrawer() {
  const { lines, unavailable } = useCart();
  const count = lines.reduce((sum, line) => sum + line.quantity, 0);
  const dialog = useRef<HTMLDialogElement>(null);
  const [open, setOpen] = useState(false);

  function show(event: MouseEvent) {
    event.preventDefault();
    setOpen(true);
    dialog.current?.showModal();
  }

  /** Closes the drawer after a click on the backdrop or on a link. */
  function onClick({ target }: MouseEvent) {
    if (target === dialog.current || target instanceof HTMLAnchorElement) dialog.current?.close();
  }

  return (
    <>
      <a href="/cart" className="button badge" onClick={show}>
        Cart <span className="count">{unavailable && !count ? '?' : count}</span>
      </a>
      <dialog ref={dialog} className="drawer" aria-label="Your cart" onClose={() => setOpen(false)} onClick={onClick}>
        <div>
          <form method="dialog" className="heading">
            <h2>Your cart</h2>
            <button className="round" aria-label="Close">×</button>
          </form>
          {open && <><CartStatus /><CartContents /></>}
        </div>
      </dialog>
    </>
  );
}
