import { Context } from "effect"

/** Tells where the agent's API is listening. */
export class ApiServer extends Context.Service<
  ApiServer,
  {
    /** Its URL with the port that was really bound, such as `http://127.0.0.1:7480`. */
    readonly url: string
  }
>()("@coterie/node-agent/api/ApiServer") {}
