/** The daemon and the command line of the agent that makes backups. */
import { agent } from "./agent.ts"

agent.main({ name: "backups", version: "1.0.0" })
