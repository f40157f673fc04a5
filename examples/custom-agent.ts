/**
 * An agent of your own: membership, an election, and one feature with a key, a route, a command and a line in `status`.
 *
 *   COTERIE_CLUSTER=demo COTERIE_NODE__ID=n1 COTERIE_GREETER__WORD=Ahoy node custom-agent.ts agent
 *   node custom-agent.ts greet Ann      # Ahoy, Ann, from n1, which leads
 *   node custom-agent.ts status         # greetings  1 so far
 */
import {
  AgentElection,
  askAgent,
  defineFeature,
  makeAgent,
  serve,
  Status,
  statusField,
  withDefault,
  withHelp
} from "@coterie/node-agent/compose"
import { members } from "@coterie/node-agent/features/members"
import { Console, Effect, Layer, Ref, Schema } from "effect"
import { Argument, Command } from "effect/cli"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"

const GreeterApi = HttpApiGroup.make("greeter").add(
  HttpApiEndpoint.post("greet", "/v1/greetings", {
    payload: Schema.Struct({ name: Schema.String }),
    success: Schema.String
  })
)

const greetings = statusField({ name: "greetings", schema: Schema.Int, line: (count) => `${count} so far` })

const greet = Command.make("greet", { name: Argument.String("name") }, (payload) =>
  askAgent(GreeterApi, (agent) => agent.greeter.greet({ payload })).pipe(Effect.flatMap(Console.log))
).pipe(
  withHelp({ description: "Ask the agent for a greeting", examples: { "coterie greet Ann": "Greet Ann" } })
)

const startGreeter = Effect.fn(function* (word: string, node: string) {
  const { election } = yield* AgentElection
  const status = yield* Status
  const count = yield* Ref.make(0)
  yield* status.show(greetings, Ref.get(count))
  yield* serve(GreeterApi, {
    greet: Effect.fn(function* ({ payload }) {
      yield* Ref.update(count, (n) => n + 1)
      const isLeader = election !== undefined && (yield* election.isLeader)
      return `${word}, ${payload.name}, from ${node}, which ${isLeader ? "leads" : "follows"}`
    })
  })
})

const greeter = defineFeature({
  name: "greeter",
  config: { greeter: { word: withDefault(Schema.String, "Hello", "How the agent greets.") } },
  commands: [greet],
  status: [greetings],
  layer: (config) => Layer.effectDiscard(startGreeter(config.greeter.word, config.node.id))
})

// `main()` is the daemon and the command line. `layer(config)` would run the same agent inside a program.
makeAgent([members, greeter]).main({ name: "greeter", version: "0.3.0" })
