// Conveniences of a page. Reading and navigation work without them.
{
  const pages = /** @type {HTMLElement} */ (document.getElementById('_pages'));
  const showCurrentPage = () => {
    const current = pages.querySelector('[aria-current]');
    if (current instanceof HTMLElement) pages.scrollTop = current.offsetTop - pages.clientHeight / 2;
  };
  showCurrentPage();
  pages.addEventListener('toggle', showCurrentPage);

  // The outline has a column of its own from this width on; see style.css.
  const wide = matchMedia('(min-width: 1200px)');
  const fitOutline = () => document.querySelector('.outline details')?.toggleAttribute('open', wide.matches);
  fitOutline();
  wide.addEventListener('change', fitOutline);

  for (const heading of document.querySelectorAll('main :is(h2, h3, h4)')) {
    heading.append(Object.assign(document.createElement('a'), { className: 'anchor', href: `#${heading.id}`, ariaLabel: 'Link to this section' }));
  }

  // Browsers offer the clipboard to files and HTTPS sites, but not over plain HTTP.
  for (const block of navigator.clipboard ? document.querySelectorAll('pre') : []) {
    const button = Object.assign(document.createElement('button'), { textContent: 'Copy' });
    button.addEventListener('click', async () => {
      button.textContent = await navigator.clipboard.writeText(block.textContent ?? '').then(() => 'Copied', () => 'Cannot copy');
      setTimeout(() => (button.textContent = 'Copy'), 2000);
    });
    const frame = Object.assign(document.createElement('div'), { className: 'code' });
    block.replaceWith(frame);
    frame.append(block, button);
  }
}
