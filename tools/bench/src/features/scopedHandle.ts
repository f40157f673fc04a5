import { Effect, type Scope } from "effect"

/** Opens a handle of the async API, and stops it when the scope closes. */
export const scopedHandle = <Handle extends { readonly stop: () => Promise<unknown> }>(
  open: () => Promise<Handle>
): Effect.Effect<Handle, never, Scope.Scope> =>
  Effect.acquireRelease(Effect.promise(open), (handle) => Effect.promise(() => handle.stop()))
