/** What the types of kinds of shards accept and refuse. `packages:try` compiles this file against the packed types. */
// @effect-diagnostics missingEffectContext:off missingEffectError:off
import { ShardKind } from "@coterie/rebalancer"
import { testShards } from "@coterie/rebalancer/testShards"
import { Console, Context, Effect, Layer, Schema, Stream } from "effect"

class Full extends Schema.TaggedError<Full>()("Full", {}) {}
class Greeting extends Context.Service<Greeting, string>()("example/Greeting") {}

const Rooms = ShardKind.make({
  name: "rooms",
  shards: 4,
  request: Schema.Struct({ user: Schema.String }),
  reply: Schema.Int,
  error: Full,
  stream: { item: Schema.Date },
  read: { request: Schema.Int, reply: Schema.String }
})
const Users = ShardKind.make({
  name: "users",
  shards: 4,
  request: ShardKind.unchecked<"greet" | "join">(),
  reply: ShardKind.unchecked<string>()
})

const rooms = Rooms.layerLocal({
  state: {
    open: () => Effect.succeed(["ann"]),
    catchUp: () => Effect.succeed(0),
    read: (names, { question }) => names[question] ?? ""
  },
  run: (_, { state }) =>
    Effect.all([
      Rooms.answer(({ question }) => Effect.as(Users.call(question.user, "greet"), state.length)),
      Rooms.stream(({ last }) => Stream.make(last ?? new Date(0)))
    ])
})
const join = (user: string) => Effect.catchTag(Rooms.call("lobby", { user }), "Full", () => Effect.succeed(0))
const users = Users.layerLocal({
  run: () =>
    Users.answer(
      Effect.fn(function* ({ key, question }) {
        return question === "greet" ? yield* Greeting : (yield* join(key)).toFixed(0)
      })
    )
})
const greeting = Layer.succeed(Greeting, "hello")
const both = Layer.provide(ShardKind.merge(rooms, users), greeting)

const answersUsers = Rooms.layerLocal({ run: () => Users.answer(() => Effect.succeed("")) })

const neverRun = () => [
  Users.layer(),
  Users.layer({ capacity: 2, run: () => Effect.void }),
  testShards<string, number>({ shards: 1, run: async (_, { call }) => (await call("key", "text")).toFixed(0) }),
  // @ts-expect-error -- the request of another kind
  Rooms.call("lobby", "greet"),
  // @ts-expect-error -- the request of another kind
  Users.call("ann", { user: "ann" }),
  // @ts-expect-error -- the reply of another kind
  Rooms.answer(() => Effect.succeed("hello")),
  // @ts-expect-error -- an error that the kind does not declare
  Users.answer(() => Effect.fail(new Full())),
  // @ts-expect-error -- rooms do not provide users
  Effect.runPromise(Effect.provide(Users.call("ann", "greet"), Rooms.layerLocal({ run: () => Effect.void }))),
  // @ts-expect-error -- only ShardKind.merge lets kinds call each other
  Effect.runPromise(Effect.provide(Effect.void, Layer.provide(Layer.merge(rooms, users), greeting))),
  // @ts-expect-error -- the merge still needs Greeting
  Effect.runPromise(Effect.provide(Effect.void, ShardKind.merge(rooms, users))),
  // @ts-expect-error -- the handler of another kind
  Effect.runPromise(Effect.provide(Effect.void, answersUsers))
]

const members = await Effect.runPromise(Effect.provide(Users.call("ann", "join"), both))
Effect.runSync(Console.log(`the lobby has ${members} member; ${neverRun.name} holds what the types refuse`))
