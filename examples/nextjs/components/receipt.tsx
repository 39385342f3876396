// Parts that look the same in a cart, a checkout and an order.
import type { CurrentCart, Money, Quote } from 'cartd-client';
import { formatMoney, type QuotedLine } from 'cartd-client/ui';
import type { ReactNode } from 'react';

type Sums = Partial<Pick<Quote, 'adjustments' | 'total'>>;

export function Totals({ subtotal, totals }: { subtotal: Money; totals?: Sums }) {
  const rows = (included: boolean) =>
    totals?.adjustments?.filter((adjustment) => Boolean(adjustment.included) === included).map(({ label, amount }) => (
      <div key={label} className={included ? 'muted small' : undefined}><dt>{included && 'Includes '}{label}</dt><dd>{formatMoney(amount)}</dd></div>
    ));
  return (
    <dl className="totals">
      <div><dt>Subtotal</dt><dd>{formatMoney(subtotal)}</dd></div>
      {rows(false)}
      <div className="total"><dt>Total</dt><dd>{formatMoney(totals?.total)}</dd></div>
      {rows(true)}
    </dl>
  );
}

export function Line({ line, children }: { line: QuotedLine; children?: ReactNode }) {
  const { sku, title, image_url, quantity, list_price, unit_price, subtotal } = line;
  return (
    <li>
      <img src={image_url ?? undefined} alt="" />
      <div>
        <bdi>{title ?? sku}</bdi>
        <p className="muted small">{quantity} × {list_price && <s>{formatMoney(list_price)}</s>} {formatMoney(unit_price)}</p>
      </div>
      <span>{formatMoney(subtotal)}</span>
      {children}
    </li>
  );
}

export function Receipt({ lines, subtotal, totals }: { lines: QuotedLine[]; subtotal: Money; totals?: Sums }) {
  return (
    <>
      <ul className="lines">{lines.map((line) => <Line key={line.sku} line={line} />)}</ul>
      <Totals subtotal={subtotal} totals={totals} />
    </>
  );
}

export function Address({ of: { email, shipping_address: to } }: { of: Pick<CurrentCart, 'email' | 'shipping_address'> }) {
  return (
    <address>
      <bdi>{to?.name}</bdi>, <bdi>{email}</bdi><br />
      <bdi>{to?.line1}</bdi>, <bdi>{to?.postal_code} {to?.city}</bdi>, {to?.country}
    </address>
  );
}
