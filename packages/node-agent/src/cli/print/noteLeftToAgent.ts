import type { Effect } from "effect"

import { note } from "./output.ts"
import { printable } from "./table.ts"

/** For a command that is interrupted while an agent hands a group over. */
export const noteLeftToAgent = (title: string): Effect.Effect<void> =>
  note(
    printable(
      `coterie: the agent finishes the handover of ${title} by itself, and writes may pause until then; coterie status shows the outcome`
    )
  )
