// The state that all views share. Each update renders the whole page again; Preact keeps focus and typed text.

/** @import { VNode } from 'preact' */
/** @import { Change, Failover, Lease, Me, Member, Role, Status } from './types.js' */
/** @typedef {{ text: string, detail?: string, warnings?: string[], tone?: 'wait' | 'bad', stays?: boolean, revision?: number, back?: 'Undo' | 'Redo' }} Message */
/** @typedef {{ move?: string, warnings: string[], answer: (isConfirmed: boolean) => void }} Question `move`: about its followed names */

export const state = {
  /** Undefined until the node has answered; null if nobody is signed in. @type {Me | null | undefined} */
  me: undefined,
  /** Whether a session has ended without a sign-out in this tab. */
  hasSessionEnded: false,
  /** @type {Status | undefined} */
  status: undefined,
  /** @type {Failover | undefined} */
  failover: undefined,
  /** @type {Lease[]} */
  leases: [],
  /** The DHCP devices without a name. @type {Lease[]} */
  nameless: [],
  /** The newest revision that this node is known to have. */
  revision: 0,
  /** The newest log index seen; a retry sends the value from before its first attempt. */
  applied: 0,
  /** Raised to make every view read again. */
  epoch: 0,
  /** The time of the node's last answer, if it has stopped answering. @type {number | undefined} */
  lostAt: undefined,
  /** Whether the node that serves the page has left the cluster. */
  hasLeft: false,
  /** Whether the majority has been missing for longer than an election takes. */
  noMajority: false,
  /** Whether the node now runs another version than the one that served this page. */
  outdated: false,
  /** The latest changes, the oldest first, with the time of their arrival. @type {(Change & { arrived: number })[]} */
  changes: [],
  /** @type {Message | undefined} */
  message: undefined,
  /** The first one is open, and the others wait for it. @type {VNode[]} */
  dialogs: [],
  /** The refused changes that wait for the answer whether to continue without a node. @type {((mayRepeat: boolean) => void)[]} */
  refused: [],
  /** The changes that wait for an answer of the user. @type {Question[]} */
  questions: [],
};

let listener = () => {};

/** @param {() => void} render */
export function onUpdate(render) {
  listener = render;
}

/** @param {Partial<typeof state>} [changes] */
export function update(changes) {
  Object.assign(state, changes);
  listener();
}

export const reload = () => update({ epoch: state.epoch + 1 });

/** Whether the signed-in identity has at least this role. @param {Role} role */
export const may = (role) => ROLES.indexOf(state.me?.role ?? 'viewer') >= ROLES.indexOf(role);

/** Why the user can begin no change now; undefined if one is possible, perhaps after a question. */
export const obstacle = () => (mayContinue() ? undefined : outage());

/** Why the cluster takes no change now; undefined if it does. */
export function outage() {
  if (state.hasLeft) return `${state.me?.node} has left the cluster`;
  if (state.lostAt) return `${state.me?.node ?? 'The node'} does not answer`;
  if (!state.noMajority) return undefined;
  const pair = pausedPair();
  if (pair) return `${pair.absent.name} does not answer`;
  return showsVotes() ? 'The cluster has no quorum' : 'Changes are paused';
}

/** Whether the views speak of votes, quorum and leader. One or two nodes without a tiebreaker do without these words. */
export const showsVotes = () => (state.status?.nodes.length ?? 0) > 2 || Boolean(state.status?.third_vote);

/** The nodes of a pair whose changes wait for the absent one, or for a confirmation. */
export function pausedPair() {
  const { status } = state;
  if (status?.verdict !== 'no quorum' || status.alone) return undefined;
  const present = status.nodes.find((node) => node.other_of_pair);
  const absent = status.nodes.find((node) => node.id === present?.other_of_pair && !node.reachable);
  return present && absent && { present, absent };
}

/** Whether the user can let this node continue alone. */
export const mayContinue = () => !state.lostAt && may('admin') && pausedPair()?.present.name === state.me?.node;

/** @returns {Member | undefined} */
export const ownNode = () => state.status?.nodes.find((node) => node.name === state.me?.node);

export const ROLES = ['viewer', 'editor', 'admin'];
