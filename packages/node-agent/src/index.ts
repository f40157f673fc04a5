export { AgentApi } from "./AgentApi.ts"
export { ConfigInvalid } from "./config/ConfigInvalid.ts"
