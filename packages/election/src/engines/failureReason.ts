/** The errors for failures that any engine may have. */
import { ProtocolViolation, Unauthorized, Unavailable, Unsupported } from "../ConsensusGroups.ts"

const reasons = { ProtocolViolation, Unauthorized, Unavailable, Unsupported } as const

/** A failure as the cores of the drivers tell it. */
export interface EngineFailure {
  readonly _tag: keyof typeof reasons
  readonly detail: string
}

/** The error for a failure that an engine's answer stands for. */
export const failureReason = ({ _tag, detail }: EngineFailure) => new reasons[_tag]({ detail })
