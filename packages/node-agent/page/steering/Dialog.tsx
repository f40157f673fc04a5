/** A modal dialog. The browser keeps the focus inside it, closes it on Escape, and then gives the focus back. */
import type { ComponentChildren } from "preact"
import { useId, useLayoutEffect, useRef } from "preact/hooks"

interface DialogProps {
  readonly title: string
  readonly onClose: () => void
  readonly onSubmit: () => void
  /** Escape does nothing while this is true. */
  readonly isBusy?: boolean
  readonly children: ComponentChildren
}

/** Open for as long as it is rendered. */
export const Dialog = ({ children, isBusy = false, onClose, onSubmit, title }: DialogProps) => {
  const dialog = useRef<HTMLDialogElement>(null)
  const titleId = useId()
  useLayoutEffect(() => {
    const shown = dialog.current
    shown?.showModal()
    return () => shown?.close()
  }, [])
  return (
    <dialog
      ref={dialog}
      aria-labelledby={titleId}
      onClose={onClose}
      onCancel={(event) => isBusy && event.preventDefault()}
    >
      <form onSubmit={(event) => (event.preventDefault(), onSubmit())}>
        <h2 id={titleId}>{title}</h2>
        {children}
      </form>
    </dialog>
  )
}
