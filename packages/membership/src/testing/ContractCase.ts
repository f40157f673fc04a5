/** How a contract is written down: cases that any test runner can run. */
import { Context, Effect, Formatter, Schema, type Scope } from "effect"

/** One promise of a port; `run` fails or dies when what it runs against breaks the promise. */
export interface ContractCase<Port> {
  readonly name: string
  readonly run: Effect.Effect<void, unknown, Port | Scope.Scope>
}

/** A layer did not do what its port promises. */
export class ContractBroken extends Schema.TaggedError<ContractBroken>()("ContractBroken", {
  expected: Schema.String,
  found: Schema.String
}) {
  override get message(): string {
    return `expected ${this.expected}, found ${this.found}`
  }
}

/** Makes the `ContractBroken` of a case, from what was expected and what was found. */
export const broken = (expected: string, found: unknown): ContractBroken =>
  new ContractBroken({ expected, found: typeof found === "string" ? found : Formatter.format(found) })

/** Fails the case unless the condition holds. */
export const expect = (condition: boolean, expected: string, found: unknown): Effect.Effect<void, ContractBroken> =>
  condition ? Effect.void : Effect.fail(broken(expected, found))

const Skip = Context.Reference<(reason: string) => Effect.Effect<void>>(
  "@coterie/membership/testing/ContractCase/Skip",
  {
    defaultValue: () => (reason) => Effect.logWarning("contract.skipped").pipe(Effect.annotateLogs({ reason }))
  }
)

/**
 * Ends a case that has nothing to try on this layer. Under `skippable` the case is skipped; otherwise it logs a warning
 * and succeeds.
 */
export const notApplicable = (reason: string): Effect.Effect<void> => Skip.use((skip) => skip(reason))

/** Runs a case, and calls the test runner's `skip` with the reason if the case does not apply to the layer. */
export const skippable = <A, E, R>(
  run: Effect.Effect<A, E, R>,
  skip: (reason: string) => void
): Effect.Effect<A, E, R> => Effect.provideService(run, Skip, (reason) => Effect.sync(() => skip(reason)))
