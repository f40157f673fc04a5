/** The boxes that a view is made of, and what they show while they have nothing. */
import type { ComponentChildren } from "preact"

import { tick } from "../data/clock.ts"
import { isStale, type Reading } from "../data/reading.ts"
import { duration, sentence } from "./format.ts"
import { Note } from "./marks.tsx"

interface CardProps {
  readonly title: ComponentChildren
  /** One line beside the title. */
  readonly about?: ComponentChildren
  readonly actions?: ComponentChildren
  /** Where its content comes from. The card says so when that is missing or old. */
  readonly from?: Reading<unknown>
  readonly children?: ComponentChildren
}

/** A titled box. */
export const Card = ({ about, actions, children, from, title }: CardProps) => (
  <section class="card">
    <header>
      <h2>{title}</h2>
      {about !== undefined && <p class="about">{about}</p>}
      {actions !== undefined && <div class="actions">{actions}</div>}
    </header>
    {from !== undefined && <Freshness reading={from} />}
    {(from === undefined || from.data !== undefined) && children}
  </section>
)

const Freshness = ({ reading }: { readonly reading: Reading<unknown> }) => {
  const { atMs, failure } = reading
  if (atMs === undefined)
    return failure === undefined ? (
      <Empty>Loading…</Empty>
    ) : (
      <Note tone={failure.status === 404 ? "info" : "warn"}>Not available: {sentence(failure.message)}</Note>
    )
  return isStale(reading, tick.value) ? (
    <div class="outdated">
      <Note tone="warn">
        This is {duration(tick.value - atMs)} old
        {failure === undefined ? "." : `: ${sentence(failure.message)}`}
      </Note>
    </div>
  ) : null
}

/** Says why there is nothing to show. */
export const Empty = ({ children }: { readonly children: ComponentChildren }) => <p class="empty">{children}</p>
