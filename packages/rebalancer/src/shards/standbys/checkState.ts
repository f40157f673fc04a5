import { refuseUnknown } from "@coterie/membership/internal/options"
import { Effect, Predicate } from "effect"

/**
 * Dies with `OptionInvalid` if the option `state` has an unknown member, because a misspelt `fence` would lose writes.
 * An instance of a class may have members of its own.
 */
export const checkState = (of: string, state: unknown, others: ReadonlyArray<string> = []): Effect.Effect<void> =>
  Predicate.isObject(state) && Object.getPrototypeOf(state) === Object.prototype
    ? refuseUnknown(of, ["open", "catchUp", "fence", "read", ...others], state, "state.")
    : Effect.void
