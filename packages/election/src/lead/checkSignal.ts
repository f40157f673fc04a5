import { OptionInvalid } from "@coterie/membership/internal/options"
import { Predicate } from "effect"

/** Throws `OptionInvalid` unless the option `signal` is unset or an `AbortSignal`. */
export const checkSignal = (of: string, signal: unknown): void => {
  if (signal !== undefined && !Predicate.hasProperty(signal, "addEventListener"))
    throw new OptionInvalid({ of, option: "signal", detail: "signal must be an AbortSignal" })
}
