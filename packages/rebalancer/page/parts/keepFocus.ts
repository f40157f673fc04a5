/**
 * A browser drops the focus when its element disappears, as a button does once its work is done. A keyboard user would
 * have to start again at the top of the page, so the focus goes to the nearest table or card instead.
 */

const places = ".scroll, section, dialog, main"

const trailOf = (element: HTMLElement): ReadonlyArray<HTMLElement> => {
  const place = element.parentElement?.closest<HTMLElement>(places)
  return [element, ...(place ? trailOf(place) : [])]
}

/** Runs until the returned function is called. */
export const keepFocus = (): (() => void) => {
  // The button that has opened a dialog may disappear while the dialog has the focus.
  const trails: Record<"dialog" | "page", ReadonlyArray<HTMLElement>> = { dialog: [], page: [] }
  const note = ({ target }: FocusEvent) => {
    if (target instanceof HTMLElement) trails[target.closest("dialog") ? "dialog" : "page"] = trailOf(target)
  }
  const observer = new MutationObserver(() => {
    const trail = trails[document.querySelector("dialog[open]") ? "dialog" : "page"]
    if (document.activeElement !== document.body || trail[0]?.isConnected !== false) return
    const place = trail.find(({ isConnected }) => isConnected) ?? document.querySelector("main")
    if (place?.hasAttribute("tabindex") === false) place.tabIndex = -1
    place?.focus({ preventScroll: true })
  })
  document.addEventListener("focusin", note)
  observer.observe(document.body, { childList: true, subtree: true })
  return () => {
    document.removeEventListener("focusin", note)
    observer.disconnect()
  }
}
