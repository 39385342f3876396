// Renders the messages of a quote, each beside the line or code that it concerns.
import { html, type TemplateResult } from 'lit-html';
import { describeMessage, describeProblem } from '../texts.js';
import type { Problem, QuoteMessage } from '../types.js';
import { loginChanged } from './browser-login.js';
import type { Model } from './model.js';
import type { PaymentProblem } from './payment.js';

const unauthorized: Problem = { type: '/problems/unauthorized', detail: '' };

const box = (text: string, severity: QuoteMessage['severity']): TemplateResult =>
  html`<p part="message ${severity}" class="message ${severity}"><bdi>${text}</bdi></p>`;

export function messagesView({ messages, language }: Model, belongs: (message: QuoteMessage) => unknown): TemplateResult {
  const boxes = messages.filter(belongs).map((message) => box(describeMessage(message, language), message.severity));
  return html`<div class="messages" aria-live="polite">${boxes}</div>`;
}

function problemText({ cart, language }: Model, problem: PaymentProblem): string {
  if (problem.message) return language.shopText(problem.message);
  return problem.label ? language.label(problem.label) : describeProblem(problem, { ...language, lines: cart.line_items });
}

/**
 * Shows the last problem, the state of the connection, and the messages about the whole order.
 * @param hideErrors is for a form that is not open yet, because most errors ask for one of its fields
 */
export function noticesView(model: Model, { hideErrors }: { hideErrors: boolean }): TemplateResult {
  const { client, language, login, loginExpired, messages, quoting } = model;
  const expiry = loginExpired ? unauthorized : undefined;
  const loginProblem = login?.outdated ? loginChanged : expiry;
  const problem = loginProblem ?? model.problem;
  const text = problem && problemText(model, problem);
  const name = problem && model.refusedProducts.get(problem);
  const alert = name ? language.label('refused', { text: text!, name }) : text;
  const notices = messages
    .filter((message) => !message.line_item_id && !message.discount_code)
    .filter(({ severity }) => !hideErrors || severity !== 'error')
    .map((message) => describeMessage(message, language));
  // A read that an overloaded node refuses does not keep the shopper from buying.
  const onlyReadRefused = model.overloaded && !client?.pending.length;
  if (client?.retrying && !onlyReadRefused) notices.push(language.label('offline'));
  else if (quoting?.status === 'failed') notices.push(describeMessage({ code: 'pricing_unavailable', severity: 'error', detail: '' }, language));

  const reload = html`<button part="secondary-button" class="secondary" @click=${() => location.reload()}>${language.label('reload')}</button>`;
  return html`
    <div class="notices">
      <div role="alert">${alert && box(alert, 'error')}</div>
      <div aria-live="polite">${loginProblem ? reload : notices.filter((text) => text !== alert).map((text) => box(text, 'info'))}</div>
    </div>`;
}
