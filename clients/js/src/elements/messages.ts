// Renders the messages of a quote, each beside the line or code that it concerns.
import { html, type TemplateResult } from 'lit-html';
import { describeMessage, describeProblem, isLimitWarning, render } from '../texts.js';
import type { Problem, QuoteMessage, RestoreReport } from '../types.js';
import { loginChanged } from './browser-login.js';
import type { Model } from './model.js';
import type { PaymentProblem } from './payment.js';
import { stallNotice } from './stall.js';

const unauthorized: Problem = { type: '/problems/unauthorized', detail: '' };

const pricingUnavailable: QuoteMessage = { code: 'pricing_unavailable', severity: 'error', detail: '' };

type Severity = QuoteMessage['severity'];

const box = (text: string, severity: Severity, style = severity): TemplateResult =>
  html`<p part="message ${severity}" class="message ${style}"><bdi>${text}</bdi></p>`;

const isAboutOrder = (message: QuoteMessage): boolean => !message.line_item_id && !message.discount_code;

/** Matches the codes of errors that ask for a field of the form, or that go away by themselves. */
const resolvedLater = /_(missing|required)$|^(shipping_option|pricing)_unavailable$/;

/** Reports whether a message is an error that the form may not resolve, such as a minimum order. */
const isObstacle = (message: QuoteMessage): boolean => isAboutOrder(message) && message.severity === 'error' && !resolvedLater.test(message.code);

/** Shows the errors that the shopper must know of before filling in the form. */
export const obstaclesView = (model: Model): TemplateResult => messagesView(model, isObstacle);

export function messagesView({ messages, language }: Model, belongs: (message: QuoteMessage) => unknown): TemplateResult {
  // A product that is sold out is only a warning in a quote, but the checkout will not open.
  const boxes = messages.filter(belongs)
    .map((message) => box(describeMessage(message, language), message.severity, isLimitWarning(message) ? 'error' : undefined));
  return html`<div class="messages" aria-live="polite">${boxes}</div>`;
}

export function quantityErrorView({ language }: Model): TemplateResult {
  const text = render(['validation-failed.quantity', 'validation-failed'], {}, language)!;
  return html`<div class="messages" role="alert">${box(text, 'error')}</div>`;
}

/** The texts that explain why a linked line was left out. */
const leftOutTexts: Record<RestoreReport['left_out'][number]['reason'], string> = {
  not_for_sale: 'not_for_sale',
  fixed_price: 'quantity_unavailable',
  cart_full: 'line-limit',
};

/** Returns what the shopper must be told about a reminder link. */
export function reminderTexts(model: Model): string[] {
  const { reminder, language, cart } = model;
  if (!reminder || reminder === 'delayed') return [];
  if (reminder.status !== 'restored') return [language.label(reminder.status === 'merged' ? 'link_merged' : 'link_invalid')];
  if (!reminder.left_out.length) return cart.line_items.length ? [] : [language.label('link_used')];

  return reminder.left_out.map(({ reason, ...line }) => {
    const text = render([leftOutTexts[reason], 'general.error'], {}, language)!;
    return language.label('refused', { text, name: model.namesOf(line).name });
  });
}

export const reminderView = (model: Model): TemplateResult =>
  html`<div class="messages" aria-live="polite">${reminderTexts(model).map((text) => box(text, 'warning'))}</div>`;

/** Returns the notice about the connection, if there is one. */
function connectionText({ client, language, overloaded, reminder }: Model): string | undefined {
  if (client?.unreachableUntil) return language.label('cart_unreachable');
  // A read that an overloaded node refuses does not keep the shopper from buying.
  const onlyReadRefused = overloaded && !client?.pending.length;
  const isOffline = (client?.retrying && !onlyReadRefused) || reminder === 'delayed';
  return isOffline ? language.label('offline') : undefined;
}

/** Shows the state of the connection, for the pinned bar. The other notices are below the form, far from the lines. */
export function connectionView(model: Model): TemplateResult {
  const text = !model.loginExpired && !model.login?.outdated && connectionText(model);
  return html`<div class="connection" aria-live="polite">${text ? box(text, 'info') : undefined}</div>`;
}

function problemText({ cart, language }: Model, problem: PaymentProblem): string {
  if (problem.message) return language.shopText(problem.message);
  if (problem.processing) return render(['payment-pending.processing', 'payment-pending'], problem, language)!;
  return problem.label ? language.label(problem.label) : describeProblem(problem, { ...language, lines: cart.line_items });
}

function noticeText({ language, missingTotal: { label } }: Model, message: QuoteMessage): string {
  if (message.code !== pricingUnavailable.code || !label) return describeMessage(message, language);
  // A page with its own translation may have a text only for the message.
  const ownText = language.texts[`label.${label}`] ?? language.texts.pricing_unavailable;
  return ownText ?? language.label(label);
}

/**
 * Shows the last problem, the state of the connection, and the messages about the whole order.
 * @param hideErrors hides the errors that ask for a field, as long as the form is not open. The others then look like
 *   hints, because a shop may ask for a field with any code
 * @param hideObstacles hides the other errors, if `obstaclesView` has them
 * @param hideConnection hides the state of the connection, if `connectionView` has it
 */
export function noticesView(
  model: Model, { hideErrors, hideObstacles, hideConnection }: { hideErrors: boolean; hideObstacles?: boolean; hideConnection?: boolean },
): TemplateResult {
  const { language, login, loginExpired, messages, quoting, refusals } = model;
  const expiry = loginExpired ? unauthorized : undefined;
  const loginProblem = login?.outdated ? loginChanged : expiry;
  const problem = loginProblem ?? model.problem;
  const refused = [...refusals.values()];
  const alerts = refused.map(({ name, problem }) => language.label('refused', { text: problemText(model, problem), name }));
  if (problem && !refused.some((refusal) => refusal.problem === problem)) alerts.push(problemText(model, problem));
  const isShown = (message: QuoteMessage) => (isObstacle(message) ? !hideObstacles : !hideErrors || message.severity !== 'error');
  const obstacleStyle = hideErrors ? 'info' : 'error';
  const notices = messages
    .filter((message) => isAboutOrder(message) && isShown(message))
    .map((message): Parameters<typeof box> => {
      const text = noticeText(model, message);
      return isObstacle(message) ? [text, 'error', obstacleStyle] : [text, 'info'];
    });
  const canOrder = model.quote?.total && !messages.some(({ severity }) => severity === 'error');
  if (canOrder && model.missingTotal.pressedEarly) notices.push([language.label('total_ready'), 'info']);
  const connection = connectionText(model);
  if (connection && !hideConnection) notices.push([connection, 'info']);
  if (!connection && quoting?.status === 'failed') notices.push([describeMessage(pricingUnavailable, language), 'info']);

  const reload = html`<button part="secondary-button" class="secondary" @click=${() => location.reload()}>${language.label('reload')}</button>`;
  return html`
    <div class="notices">
      <div role="alert">${alerts.map((text) => box(text, 'error'))}</div>
      <div aria-live="polite">${loginProblem ? reload : notices.filter(([text]) => !alerts.includes(text)).map((notice) => box(...notice))}${stallNotice}</div>
    </div>`;
}
