// Applies the saved theme. It runs before the page is drawn, so that no other theme flashes.
document.documentElement.classList.add("scripted");
try {
  document.documentElement.dataset.theme = localStorage.getItem("theme") ?? "";
} catch {
  // Without storage, the system's theme applies.
}
