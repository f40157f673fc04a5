/** Unknown means no: a step is refused while a fact on which it depends is unread. The drivers mark these facts, in `Unchecked.blocks`. */
import type { EngineReading, Unchecked } from "@coterie/election"

/** The kinds of step that a command would take, each with the members that it concerns. */
export type Steps = NonNullable<Unchecked["blocks"]>

const kinds = ["stop", "failover", "handover", "removal"] as const

/** Why the steps are refused, unless the operator gives `--accept-unchecked`. One sentence for each unread fact. */
export const unreadFacts = (
  { unchecked }: Pick<EngineReading, "unchecked">,
  steps: Steps
): ReadonlyArray<string> =>
  unchecked
    .filter(({ blocks }) => kinds.some((kind) => blocks?.[kind]?.some((name) => steps[kind]?.includes(name))))
    .map(
      ({ needs, what }) => `could not check ${what}; that needs ${needs}; --accept-unchecked skips this check`
    )
