// Keys: `/` goes to the search, and the arrows move in a grid, which Tab passes in one step.

/**
 * Returns the nearest cell above (-1) or below (1) another.
 * @param {HTMLElement[]} cells
 * @param {HTMLElement} from
 * @param {number} direction
 */
function verticalNeighbour(cells, from, direction) {
  const origin = from.getBoundingClientRect();
  const distances = cells.map((cell) => {
    const { x, y } = cell.getBoundingClientRect();
    const rise = (y - origin.y) * direction;
    return rise > 1 ? rise + 2 * Math.abs(x - origin.x) : Infinity;
  });
  const nearest = Math.min(...distances);
  return nearest < Infinity ? cells[distances.indexOf(nearest)] : from;
}

/**
 * @param {KeyboardEvent} event
 * @param {HTMLElement} cell
 * @param {HTMLElement[]} cells
 */
function moveInGrid(event, cell, cells) {
  const index = cells.indexOf(cell);
  if (event.key === "Tab") {
    // The browser then moves on from the grid's end.
    cells.at(event.shiftKey ? 0 : -1)?.focus({ preventScroll: true });
    return;
  }
  /** @type {Record<string, () => HTMLElement | undefined>} */
  const targets = {
    ArrowLeft: () => cells[index - 1],
    ArrowRight: () => cells[index + 1],
    ArrowUp: () => verticalNeighbour(cells, cell, -1),
    ArrowDown: () => verticalNeighbour(cells, cell, 1),
    Home: () => cells[0],
    End: () => cells.at(-1),
  };
  if (!Object.hasOwn(targets, event.key)) return;
  event.preventDefault();
  targets[event.key]()?.focus();
}

export function startKeyboard() {
  document.addEventListener("keydown", (event) => {
    const { target } = event;
    if (!(target instanceof HTMLElement) || event.ctrlKey || event.altKey || event.metaKey) return;
    const [grid, search] = [target.closest("[data-grid]"), document.getElementById("search")];
    if (event.key === "/" && search && !target.matches("input, textarea, select")) {
      event.preventDefault();
      search.focus();
    } else if (grid) {
      moveInGrid(event, target, [...grid.querySelectorAll("a")]);
    }
  });
}
