/** How things are, in one sentence, and below it each problem. */
import type { ComponentChildren } from "preact"

import { sentence } from "./format.ts"
import { Icon, Note, type Tone } from "./marks.tsx"

interface VerdictProps {
  readonly tone: Tone
  readonly headline: string
  readonly facts: string
  readonly problems: ReadonlyArray<string>
  /** Draws a problem. Default: as one sentence. */
  readonly draw?: (problem: string) => ComponentChildren
  readonly children?: ComponentChildren
}

const problemsShown = 6

/** The first thing on the page. */
export const Verdict = ({ children, draw = sentence, facts, headline, problems, tone }: VerdictProps) => {
  const lines = [...new Set(problems)].map((problem) => (
    <Note key={problem} tone="warn">
      {draw(problem)}
    </Note>
  ))
  return (
    <section class="verdict">
      <Icon tone={tone} />
      <div>
        <h2>
          <span class="earlier">Last seen: </span>
          {headline}
        </h2>
        <p class="facts">{facts}</p>
        {lines.slice(0, problemsShown)}
        {lines.length > problemsShown && (
          <details>
            <summary>{lines.length - problemsShown} more</summary>
            {lines.slice(problemsShown)}
          </details>
        )}
        {children}
      </div>
    </section>
  )
}
