/** Option fields of the elections by lease, and the rule that keeps two clocks from making two leaders. */
import { withDefault, wrongOption } from "@coterie/membership/internal/options"
import { Duration, Schema } from "effect"

/** How fast or slow any clock may run, as a fraction from 0 to 0.1. Default 0.025. */
export const drift = withDefault(Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 0.1 })), 0.025)

/** The guard in ms; 5 % of the lease when none is set, which suits the default `drift`. */
export const guardMillisOf = (lease: Duration.Duration, guard: Duration.Duration | undefined): number =>
  Duration.toMillis(guard ?? Duration.times(lease, 0.05))

/**
 * Checks the lease option of this name and its guard. A slow clock at the holder and a fast clock elsewhere drift apart
 * by 2 x drift / (1 + drift) of the lease, so the holder must stop that much earlier.
 */
export const leaseProblem = <Name extends string>(
  name: Name,
  options: Readonly<Record<Name, Duration.Duration>> & {
    readonly guard?: Duration.Duration
    readonly drift: number
  }
): ReturnType<typeof wrongOption> | undefined => {
  const { drift, guard } = options
  const lease = options[name]
  const leaseMillis = Duration.toMillis(lease)
  if (!(leaseMillis >= 500 && leaseMillis <= 86_400_000)) {
    return wrongOption(options, name, "must be 500 ms to 1 day")
  }
  const leastMillis = (leaseMillis * 2 * drift) / (1 + drift)
  return guardMillisOf(lease, guard) < leastMillis
    ? wrongOption(
        options,
        "guard",
        `must be at least ${name} x 2 x drift / (1 + drift), here ${Math.ceil(leastMillis)} ms`,
        "two clocks may drift apart by that much"
      )
    : undefined
}
