/** The files of the agent's page. */
import { servePage } from "@coterie/rebalancer/internal/servePage"

/** Answers a request for one of them. The script is loaded when a browser first asks for it. */
export const agentPage = servePage(async () => (await import("./builtPage.ts")).builtPage)
