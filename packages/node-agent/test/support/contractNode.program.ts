/** One process of the cluster's contract. It reports its events and takes requests by messages. */
import { inspect } from "node:util"

import { programs } from "../contract/programs.ts"
import { requests } from "../contract/service.ts"

const spec = JSON.parse(process.argv[2] ?? "")
const note = (event) => void (process.connected && process.send({ event: { at: process.hrtime.bigint(), ...event } }))
let node

const obey = async (request, args) => {
  if (request === "start") node = await programs[spec.program](spec, note)
  else await (request === "stop" ? node.stop() : undefined)
  return requests[request]?.(node.calls, note, ...args)
}

process.on("message", ({ args, id, request }) => {
  obey(request, args).then(
    (value) => process.send({ id, value }),
    (error) => process.send({ id, error: inspect(error) })
  )
})
process.on("disconnect", () => process.exit())
