// Renders the state of a payment, and the order once it is placed.
import { html, nothing, type TemplateResult } from 'lit-html';
import { icon } from './icons.js';
import type { Label } from './language.js';
import { goodsView } from './lines.js';
import { noticesView } from './messages.js';
import type { Model } from './model.js';
import { amountsView } from './summary.js';

/** The parts of <cartd-cart> that the view needs. */
interface Cart extends Element {
  inline: boolean;
  close(): void;
}

export function outcomeView(model: Model, cart: Cart): TemplateResult {
  const { payment, language, language: { label } } = model;
  const step = payment.step!;
  const placed = step === 'thanks';
  const waiting = step === 'payment_waiting';
  const checkout = placed || step === 'payment_open' ? payment.result!.checkout : undefined;

  // This view takes the place of the payment button, so a double click on that must not press these.
  const button = (name: Label, action: () => void, primary?: boolean) => html`
    <button part=${primary ? 'button' : 'secondary-button'} class=${primary ? 'primary' : 'secondary'}
      @click=${(event: MouseEvent) => event.detail > 1 || action()}>${label(name)}</button>`;
  const resume = () => payment.resume(cart.getAttribute('target'));
  const next = checkout ? button('continue_payment', resume, true) : button('check_again', payment.checkAgain, true);
  const returnsToCart = model.lines.length && (cart.inline || !placed);
  const close = cart.inline ? nothing : button('continue', () => cart.close());
  const leave = returnsToCart ? button('back', payment.dismiss) : close;

  // A template of its own gives the spinner its own element. WebKit can leave a reused one at the spinner's last angle.
  const symbol = waiting ? html`${icon('arc')}` : icon(placed ? 'check' : 'bag');
  const number = placed && checkout!.order_id;
  return html`
    <div part=${placed ? 'thanks' : 'payment'} class="outcome" data-step=${step}>
      <div id="outcome" role="status" tabindex="-1">
        ${symbol}
        <h3>${label(step)}</h3>
        ${checkout || waiting ? nothing : html`<p>${label('payment_promise')}</p>`}
        ${number ? html`<p>${label('order_number')} <strong part="order-number"><bdi>${number}</bdi></strong></p>` : nothing}
      </div>
      ${placed ? html`<slot name="thanks"></slot>` : nothing}
      ${checkout && html`<div class="order">${goodsView(model, checkout.line_items)}${amountsView(language, checkout)}</div>`}
      ${model.loginExpired || model.login?.outdated ? noticesView(model, { hideErrors: true }) : nothing}
      ${placed || waiting ? nothing : next}
      ${waiting ? nothing : leave}
    </div>`;
}
