import type { ShardState } from "../model/ShardState.ts"

/** A state with some functions replaced. The user's may be an instance of a class, whose methods a spread would lose. */
export const overrideState = <State, R>(
  state: ShardState<State, R>,
  replaced: Partial<ShardState<State, R>>
): ShardState<State, R> => ({
  open: state.open.bind(state),
  catchUp: state.catchUp.bind(state),
  ...(state.fence && { fence: state.fence.bind(state) }),
  ...(state.read && { read: state.read.bind(state) }),
  ...replaced
})
