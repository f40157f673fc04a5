/** A database server that processes reach over the network. It never loses a change that it has applied. */
import type { Environment } from "./Environment.ts"
import type { Host } from "./Host.ts"
import type { Process } from "./Process.ts"

/**
 * - `hangs`: requests wait, and are applied when the trouble ends.
 * - `losesResponses`: half of the requests are applied and get no response.
 * - `restarts`: connections break, before or after their request was applied, and new ones are refused.
 * - `failsOver`: the old primary is silent and applies nothing, until the new one takes its address.
 */
export const serverTroubles = ["hangs", "losesResponses", "restarts", "failsOver"] as const

/** How long a client waits for a response, in ms. */
export const serverTimeoutMillis = 5000

/** A server on a machine of its own. */
export class Server {
  readonly host: Host
  readonly #world: Environment
  #trouble: { readonly kind: (typeof serverTroubles)[number]; readonly untilMillis: number } | undefined

  constructor(world: Environment, host: Host) {
    this.#world = world
    this.host = host
  }

  /** Replaces any earlier trouble. */
  suffer(kind: (typeof serverTroubles)[number], millis: number): void {
    this.#trouble = { kind, untilMillis: this.#world.timeline.now + millis }
  }

  /** Runs `apply` at the server, atomically. After a rejection, it may have run or may still run. */
  request<A>(client: Process, apply: () => A): Promise<A> {
    const { network, random, timeline } = this.#world
    return new Promise((resolve, reject) => {
      if (!client.isAlive) return
      const respond = (settle: () => void) => network.pipe(this.host, client.host)(() => client.post(settle))
      const refuse = () => respond(() => reject(new Error("the connection was reset")))
      const serve = (): void => {
        const trouble = this.#troubleNow()
        if (trouble?.kind === "hangs") return timeline.after(trouble.untilMillis - timeline.now + 1, serve)
        if (trouble?.kind === "failsOver") return
        if (trouble?.kind === "restarts") return refuse()
        const result = apply()
        // The commit takes time, in which the server can fail.
        timeline.after(random.between(0, 5), () => {
          const kind = this.#troubleNow()?.kind
          if (kind === "restarts") refuse()
          else if (kind !== "failsOver" && (kind !== "losesResponses" || random.chance(0.5)))
            respond(() => resolve(result))
        })
      }
      network.pipe(client.host, this.host)(serve)
      void client.sleep(serverTimeoutMillis).then(() => reject(new Error("the server does not respond")))
    })
  }

  #troubleNow() {
    return this.#trouble !== undefined && this.#world.timeline.now < this.#trouble.untilMillis
      ? this.#trouble
      : undefined
  }
}
