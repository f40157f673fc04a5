/** Small marks. None of them relies on colour alone: each has a shape or a word. */
import type { ComponentChildren } from "preact"

/** How something is doing. */
export type Tone = "good" | "warn" | "bad" | "info" | "idle"

const shapes: Record<Tone, string> = {
  good: "M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1Zm2.6 4.3 1.1 1.1L7.1 11 4.3 8.2l1.1-1.1 1.7 1.7Z",
  warn: "M7.1 1.7a1 1 0 0 1 1.8 0l6.5 11.8a1 1 0 0 1-.9 1.5h-13a1 1 0 0 1-.9-1.5ZM7.2 5.5V10h1.6V5.5Zm0 5.7v1.6h1.6v-1.6Z",
  bad: "M5 1 1 5v6l4 4h6l4-4V5l-4-4Zm.7 3.6L8 6.9l2.3-2.3 1.1 1.1L9.1 8l2.3 2.3-1.1 1.1L8 9.1l-2.3 2.3-1.1-1.1L6.9 8 4.6 5.7Z",
  info: "M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1Zm-.8 3.2h1.6v1.6H7.2Zm0 2.8h1.6v4.8H7.2Z",
  idle: "M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1Zm0 1.6a5.4 5.4 0 1 1 0 10.8A5.4 5.4 0 0 1 8 2.6Z"
}

/** The shape of a tone. */
export const Icon = ({ tone }: { readonly tone: Tone }) => (
  <svg class={`icon ${tone}`} viewBox="0 0 16 16" aria-hidden="true">
    <path d={shapes[tone]} fill-rule="evenodd" />
  </svg>
)

interface Toned {
  readonly tone: Tone
  readonly children: ComponentChildren
}

/** A state in a word or two. */
export const State = ({ children, tone }: Toned) => (
  <span class="state">
    <Icon tone={tone} />
    {children}
  </span>
)

/** A sentence that needs attention. */
export const Note = ({ children, tone }: Toned) => (
  <p class="note">
    <Icon tone={tone} />
    <span>{children}</span>
  </p>
)

/** A role or a label. */
export const Badge = ({ children, tone }: Toned) => <span class={`badge ${tone}`}>{children}</span>

/** A name that users chose. A long one is cut, and shown whole on hover. */
export const Name = ({ children }: { readonly children: string }) => (
  <bdi class="name" title={children}>
    {children}
  </bdi>
)

interface BarProps {
  readonly value: number
  readonly max: number
  /** What the value will be; drawn as a tick. */
  readonly after?: number | undefined
  readonly tone?: Tone
  /** The value in words. */
  readonly children: ComponentChildren
}

/** A value, and its length beside that of others. */
export const Bar = ({ after, children, max, tone = "info", value }: BarProps) => {
  const share = (part: number) => `${max > 0 ? Math.min(100, (100 * part) / max) : 0}%`
  return (
    <span class="bar">
      <span class="track" aria-hidden="true">
        <span class={`fill ${tone}`} style={{ width: share(value) }} />
        {after !== undefined && after !== value && <span class="after" style={{ left: share(after) }} />}
      </span>
      <span class="value">{children}</span>
    </span>
  )
}
