/** What surrounds every view: the top bar, and the warning that what is on the screen may no longer be true. */
import "../style/theme.css"
import "../style/layout.css"
import "../style/parts.css"
import type { ComponentChildren } from "preact"
import { useEffect, useErrorBoundary, useState } from "preact/hooks"

import { tick } from "../data/clock.ts"
import { isStale, type Reading } from "../data/reading.ts"
import { duration, sentence } from "./format.ts"
import { keepFocus } from "./keepFocus.ts"
import { Icon, Name, Note, State } from "./marks.tsx"

interface FrameProps {
  /** What the page is about, such as the name of the cluster. */
  readonly subject: string | undefined
  /** Who serves the page, such as "The agent". */
  readonly server: string
  /** The answer by which the page knows that the server is there. */
  readonly pulse: Reading<unknown>
  /** A word for the tab's title when something is wrong. */
  readonly alarm?: string | undefined
  readonly navigation?: ComponentChildren
  readonly tools?: ComponentChildren
  readonly children: ComponentChildren
}

/** The page. */
export const Frame = ({ alarm, children, navigation, pulse, server, subject, tools }: FrameProps) => {
  const isAnswered = pulse.failure !== undefined && ![0, 500].includes(pulse.failure.status)
  const isUnreachable = !isAnswered && isStale(pulse, tick.value)
  const age = pulse.atMs === undefined ? undefined : duration(tick.value - pulse.atMs)
  useEffect(keepFocus, [])
  useTitle([isUnreachable ? "No answer" : alarm, subject, "Coterie"].filter(Boolean).join(" · "))
  return (
    <>
      <header class="top">
        <div>
          <h1>
            <img src="ui/icon.svg" alt="" width={22} height={22} />
            Coterie {subject !== undefined && <Name>{subject}</Name>}
          </h1>
          {navigation}
          <div class="tools">
            {age !== undefined &&
              (isUnreachable || isAnswered ? <State tone="warn">{age} old</State> : <span class="live">Live</span>)}
            {tools}
            <ThemeButton />
          </div>
        </div>
      </header>
      <main class={isUnreachable ? "unreachable" : undefined}>
        {isUnreachable && (
          <div class="banner" role="alert">
            <Icon tone="bad" />
            <p>
              <strong>{server} does not answer</strong>
              {pulse.failure === undefined ? "." : `: ${sentence(pulse.failure.message)}`}{" "}
              <span aria-live="off">{age !== undefined && `What you see is ${age} old. `}</span>
              The web UI keeps retrying.
            </p>
          </div>
        )}
        <div class="view">{children}</div>
      </main>
    </>
  )
}

/** A hidden tab reads nothing, so its title must not claim a state. */
const useTitle = (title: string): void =>
  useEffect(() => {
    const show = () => void (document.title = document.hidden ? "Coterie" : title)
    show()
    document.addEventListener("visibilitychange", show)
    return () => document.removeEventListener("visibilitychange", show)
  }, [title])

/** Keeps the rest of the page working when a view cannot draw what it was sent, as after an upgrade of the server. */
export const Guarded = ({ children }: { readonly children: ComponentChildren }) => {
  const caught: ReadonlyArray<unknown> = useErrorBoundary()
  const [error] = caught
  return error instanceof Error ? (
    <section class="card" role="alert">
      <Note tone="bad">This view could not be drawn: {sentence(error.message)} Reload the page.</Note>
    </section>
  ) : (
    <>{children}</>
  )
}

/** The browser's storage, which its settings may forbid. */
export const stored = (kind: "localStorage" | "sessionStorage"): Storage | undefined => {
  try {
    return window[kind]
  } catch {
    return undefined
  }
}

const ThemeButton = () => {
  const [chosen, choose] = useState(stored("localStorage")?.getItem("coterie-theme") ?? "")
  useEffect(() => void (document.documentElement.style.colorScheme = chosen), [chosen])
  const toggle = () => {
    const preferred = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light"
    const other = preferred === "dark" ? "light" : "dark"
    // Back at the system's theme, the page follows the system again.
    const next = chosen === other ? "" : other
    stored("localStorage")?.setItem("coterie-theme", next)
    choose(next)
  }
  return (
    <button class="quiet" aria-label="Switch between dark and light" title="Dark or light" onClick={toggle}>
      <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
        <path d="M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1Zm0 1.4a5.6 5.6 0 0 1 0 11.2Z" fill-rule="evenodd" />
      </svg>
    </button>
  )
}
