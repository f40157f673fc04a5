/**
 * `LeaseElection` over servers that forget, split and fail over as Redis does. The contenders run the rules of the
 * Redis store.
 */
import { calm, startAll } from "../../faults.ts"
import { World } from "../../World.ts"
import type { Contender } from "../Contender.ts"
import { type ElectionMeasure, measureElection } from "../measure.ts"
import { timing } from "../run.ts"
import { Client, type Message } from "./Client.ts"
import { type RedisScenario, redisScenarios, type Stage } from "./scenarios.ts"
import { Servers, servers, type Topology } from "./Servers.ts"
import type { RedisRule } from "./Session.ts"

/** One run. */
export interface RedisRun {
  readonly seed: number
  readonly scenario: RedisScenario
  readonly topology: Topology
  readonly without?: ReadonlyArray<RedisRule>
}

const durationMillis = 600_000
const gossipMillis = 250

/** Runs three contenders through ten minutes, with a fault every 40 s. */
export const runRedis = ({ scenario, seed, topology, without = [] }: RedisRun): ElectionMeasure => {
  const world: Stage["world"] = new World({
    seed,
    members: ["a", "b", "c"],
    bystanders: servers,
    link: calm,
    clockSkew: timing.drift,
    start: (context, now): Contender<Message> => {
      if (!servers.includes(context.id)) return new Client(context, now, store, without)
      const receive = (_: number, from: string, message: Message) => {
        const answered = message.kind === "call" ? message.session.run(message, world.now) : undefined
        if (answered !== undefined)
          context.send(from, { kind: "answer", id: message.id, holder: message.holder, ...answered })
      }
      return { token: 0, leadsUntil: () => undefined, stepDown: () => {}, timer: () => {}, receive }
    }
  })
  const store = new Servers(world, topology)
  const result = measureElection(world, { faultAtMillis: 0 }, [])
  for (const server of servers) world.start(server)
  startAll(world, 2000)
  const gossip = () => {
    store.gossip()
    world.at(world.now + gossipMillis, gossip)
  }
  gossip()
  for (let at = 10_000; at < durationMillis; at += 40_000)
    world.at(at + world.random.between(0, 4000), () => redisScenarios[scenario]({ world, store }))
  world.run(durationMillis)
  return result()
}
