/** An engine's members as lines for people. */
import type { EngineMember } from "@coterie/election"

import type { Paint } from "../../cli/print/output.ts"
import { tableLines } from "../../cli/print/table.ts"

const none = "-"

/** One line for each member; nothing without members. */
export const describeMembers = (members: ReadonlyArray<EngineMember>, paint: Paint): ReadonlyArray<string> =>
  members.length === 0
    ? []
    : tableLines(
        ["MEMBER", "ADDRESS", "ANSWERS", "ZONE", "VERSION"].map(paint.strong),
        members.map(({ address, name, silence, version, zone }) => [
          name,
          address ?? none,
          silence === undefined ? paint.good("yes") : paint.bad("no"),
          zone ?? none,
          version ?? none
        ])
      )
