import { CommandError } from "@coterie/tools-trials/harness/CommandError"

import { groups } from "./axes/groups.ts"
import { memberCores } from "./axes/memberCores.ts"
import { members } from "./axes/members.ts"
import { nats, natsSpread } from "./axes/nats.ts"
import { planner } from "./axes/planner.ts"
import { shards } from "./axes/shards.ts"
import type { Axis } from "./Axis.ts"

/** Every axis, by the name that `--scenario` takes. */
export const axes: Readonly<Record<string, Axis>> = {
  shards,
  groups,
  nats,
  "nats-spread": natsSpread,
  planner,
  members,
  "member-cores": memberCores
}

/** Throws a `CommandError` for an unknown name. */
export const axisOf = (name: string): Axis => {
  const axis = Object.hasOwn(axes, name) ? axes[name] : undefined
  if (axis !== undefined) return axis
  throw new CommandError(`no axis "${name}"; there are ${Object.keys(axes).join(", ")}`)
}
