// Suggests nodes, tables and the like below a text field. The field holds the value, so any text still works.

/** Typing finds the others. */
const MAX_SHOWN = 50;
const ANSWER_MS = 30_000;

/** @typedef {{items: [value: string, note: string][], detail?: string}} Suggestions */

/**
 * @param {string} url
 * @returns {Promise<Suggestions>}
 */
async function load(url) {
  try {
    const response = await fetch(url, { headers: { accept: "application/json" }, signal: AbortSignal.timeout(ANSWER_MS) });
    return { items: [], ...(await response.json()) };
  } catch {
    return { items: [], detail: "the server did not answer" };
  }
}

/**
 * @param {string} tag
 * @param {Partial<HTMLElement>} properties
 * @param {(Node | string)[]} children
 */
function element(tag, properties, ...children) {
  const created = Object.assign(document.createElement(tag), properties);
  created.append(...children);
  return created;
}

class Selector {
  /** @type {Suggestions | undefined} */
  loaded;
  isLoading = false;
  /** The text at the caret is a search, even if it is a whole value. */
  isTyping = false;
  /** @type {string[]} */
  shown = [];
  active = -1;
  /** The start and the end of the text that a choice replaces. */
  range = [0, 0];

  /**
   * @param {HTMLInputElement | HTMLTextAreaElement} field
   * @param {string} url
   * @param {boolean} isList
   */
  constructor(field, url, isList) {
    this.field = field;
    this.url = url;
    this.hasLines = field instanceof HTMLTextAreaElement;
    this.separator = !isList ? "" : this.hasLines ? "\n" : " ";
    this.list = element("ul", { id: `${field.id}-list`, role: "listbox", ariaLabel: "Suggestions", tabIndex: -1 });
    this.status = element("p", { className: "help", role: "status" });
    this.popup = element("div", { className: "suggestions" }, this.list, this.status);
    const [frame, hadFocus] = [element("div", { className: "selector" }), document.activeElement === field];
    field.replaceWith(frame);
    frame.append(field, this.popup);
    if (hadFocus) field.focus();
    // ARIA has no combo box with several lines.
    if (!this.hasLines) field.role = "combobox";
    field.ariaAutoComplete = "list";
    field.setAttribute("aria-controls", this.list.id);
    this.setOpen(false);
    field.addEventListener("click", () => this.open(false));
    field.addEventListener("input", (event) => event.isTrusted && this.open(true));
    field.addEventListener("blur", () => this.setOpen(false));
    frame.addEventListener("keydown", (event) => this.press(event));
    // The field keeps the focus.
    this.popup.addEventListener("mousedown", (event) => event.preventDefault());
  }

  /** @param {boolean} isOpen */
  setOpen(isOpen) {
    this.popup.hidden = !isOpen;
    if (!this.hasLines) this.field.ariaExpanded = String(isOpen);
    this.activate(-1);
  }

  /** @param {boolean} isTyping */
  async open(isTyping) {
    const needsLoad = !this.loaded || (this.loaded.detail && (this.popup.hidden || !isTyping));
    this.isTyping = isTyping;
    this.draw();
    if (!needsLoad || this.isLoading) return;
    this.isLoading = true;
    this.loaded = await load(this.url);
    this.isLoading = false;
    if (!this.popup.hidden) this.draw();
  }

  /** Returns the items that match the text at the caret and are not chosen yet. Sets `range`. */
  search() {
    const [text, items] = [this.field.value, this.loaded?.items ?? []];
    const split = (/** @type {string} */ part) => (this.separator ? part.split(this.hasLines ? /[\n,]/ : /[\s,]/) : [part]);
    const caret = this.field.selectionStart ?? text.length;
    const [before, after] = [split(text.slice(0, caret)), split(text.slice(caret))];
    const [head, tail] = [before.pop() ?? "", after.shift() ?? ""];
    const [typed, chosen] = [(head + tail).trim(), new Set([...before, ...after])];
    const isWhole = !this.isTyping && items.some(([value]) => value === typed);
    this.range = [caret - head.length, caret + tail.length];
    if (isWhole && this.separator) {
      chosen.add(typed);
      this.range = [text.length, text.length];
    }
    const words = isWhole ? [] : typed.toLowerCase().split(" ");
    return items.filter(([value, note]) => !chosen.has(value) && words.every((word) => `${value} ${note}`.toLowerCase().includes(word)));
  }

  draw() {
    const found = this.search();
    const items = found.slice(0, MAX_SHOWN);
    this.shown = items.map(([value]) => value);
    const options = items.map(([value, note], index) => {
      const properties = { id: `${this.list.id}-${index}`, role: "option", onclick: () => this.choose(value) };
      return element("li", properties, value, " ", element("small", {}, note));
    });
    this.list.replaceChildren(...options);
    this.list.scrollTop = 0;
    this.status.textContent = this.summary(found.length);
    this.setOpen(true);
    this.popup.scrollIntoView({ block: "nearest" });
  }

  /** @param {number} count */
  summary(count) {
    if (!this.loaded) return "Loading…";
    if (this.loaded.detail) return `Cannot list all values: ${this.loaded.detail}. Type one, or click the field to try again.`;
    if (count > MAX_SHOWN) return `${MAX_SHOWN} of ${count} are shown. Type to search.`;
    return count ? "" : "Nothing matches. You can still use what you type.";
  }

  /** @param {number} index */
  activate(index) {
    this.list.children[this.active]?.removeAttribute("aria-selected");
    this.active = index;
    const option = this.list.children[index];
    if (!option) return this.field.removeAttribute("aria-activedescendant");
    option.ariaSelected = "true";
    option.scrollIntoView({ block: "nearest" });
    this.field.setAttribute("aria-activedescendant", option.id);
  }

  /** @param {string} value */
  choose(value) {
    const [[start, end], text] = [this.range, this.field.value];
    const before = /[^\s,]$/.test(text.slice(0, start)) ? this.separator : "";
    this.field.setRangeText(before + value + (end === text.length ? this.separator : ""), start, end, "end");
    this.field.dispatchEvent(new Event("input", { bubbles: true }));
    this.setOpen(false);
  }

  /** @param {KeyboardEvent} event */
  press(event) {
    const { key } = event;
    if (event.isComposing) return;
    if (this.popup.hidden) {
      // Above the last line, the key moves the caret.
      if (key !== "ArrowDown" || this.field.value.includes("\n", this.field.selectionEnd ?? 0)) return;
      this.open(false);
    } else if (key === "ArrowDown" && this.shown.length) {
      this.activate((this.active + 1) % this.shown.length);
    } else if (key === "ArrowUp" && this.active >= 0) {
      this.activate(this.active - 1);
    } else if (key === "Enter" && this.active >= 0) {
      this.choose(this.shown[this.active]);
    } else {
      if (/^(Escape|Home|End|Arrow)/.test(key)) this.setOpen(false);
      return;
    }
    event.preventDefault();
  }
}

export function startSelectors() {
  for (const holder of document.querySelectorAll("[data-selector]")) {
    const field = holder.querySelector("textarea") ?? holder.querySelector("input");
    if (field) new Selector(field, holder.getAttribute("data-selector") ?? "", holder.hasAttribute("data-list"));
  }
}
