import { refuseUnknown } from "@coterie/membership/internal/options"
import { Effect } from "effect"

import type { ConsensusGroups } from "../ConsensusGroups.ts"

type Groups = ConsensusGroups["Service"]

const inspectOptions = ["timeout", "groups", "maxAge", "readsData", "isFileDamaged", "onAnswers"]

/**
 * Lets a driver's methods refuse an unknown option. It changes the driver in place, because a copy would fix its
 * getters.
 */
export const withCheckedOptions = (groups: Groups): Groups => {
  const { inspect, stepDown } = groups
  const transferLeadership = groups.transferLeadership.bind(groups)
  const checked: Pick<Groups, "inspect" | "stepDown" | "transferLeadership"> = {
    transferLeadership: (group, target, options) =>
      Effect.andThen(refuseUnknown("transferLeadership", ["term"], options), () =>
        transferLeadership(group, target, options)
      ),
    ...(stepDown && {
      stepDown: (group, options) =>
        Effect.andThen(refuseUnknown("stepDown", ["term", "deadline"], options), () => stepDown(group, options))
    }),
    ...(inspect && {
      inspect: (options) => Effect.andThen(refuseUnknown("inspect", inspectOptions, options), () => inspect(options))
    })
  }
  return Object.assign(groups, checked)
}
