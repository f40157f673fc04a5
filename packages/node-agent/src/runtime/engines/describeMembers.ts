/** An engine's members as lines for people. */
import type { EngineMember, ReplicaGroup, SilenceCause } from "@coterie/election"

import type { Paint } from "../../cli/print/output.ts"
import { tableLines } from "../../cli/print/table.ts"
import { groupNames } from "./core/survival.ts"

const none = "-"

/** Causes of silence under which something does answer at the member's address. */
const wrongAnswers: Readonly<Partial<Record<SilenceCause, string>>> = {
  otherCluster: "other cluster",
  login: "login refused",
  loading: "loading"
}

/** One line for each member, with its part in the `groups` if there are any; nothing without members. */
export const describeMembers = (
  members: ReadonlyArray<EngineMember>,
  paint: Paint,
  groups: ReadonlyArray<ReplicaGroup> = []
): ReadonlyArray<string> =>
  members.length === 0
    ? []
    : tableLines(
        [
          "MEMBER",
          "ADDRESS",
          "ANSWERS",
          "ZONE",
          "VERSION",
          ...(groups.length === 0 ? [] : ["LEADS", "COPIES"])
        ].map(paint.strong),
        members.map(({ address, name, silence, version, zone }) => [
          name,
          address ?? none,
          silence === undefined ? paint.good("yes") : paint.bad(wrongAnswers[silence.cause] ?? "no"),
          zone ?? none,
          version ?? none,
          ...(groups.length === 0 ? [] : partOf(name, groups))
        ])
      )

/** What the member leads, and its copies by state, such as "2 current, 1 behind". */
const partOf = (name: string, groups: ReadonlyArray<ReplicaGroup>): ReadonlyArray<string> => {
  const own = groups.flatMap(({ copies }) => copies.filter(({ member }) => member === name))
  const counts = [...Map.groupBy(own, ({ state }) => state)].map(
    ([state, same]) => `${same.length} ${state === "cutOff" ? "cut off" : state}`
  )
  return [groupNames(groups.filter(({ leader }) => leader === name)) || none, counts.join(", ") || none]
}
