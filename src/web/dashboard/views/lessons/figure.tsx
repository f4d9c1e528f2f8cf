/** Draws one moment of a lesson. It is plain text and boxes, so that it wraps on a phone and can be read aloud. */
import { Fragment } from 'preact';
import { msatOf, share } from '../../../../common/short-amounts.ts';
import type {
  Amount,
  FigureNode,
  FigureTransaction,
  Frame,
  Line,
  Link,
  Lock,
  Share,
} from '../../../../devnet/cluster/lessons/figure.ts';
import { colourOf, Sign } from './marks.tsx';
import './figure.css';
import './figure-narrow.css';

interface InFrame {
  readonly frame: Frame;
}

const short = (text: string): string => text.replaceAll('about ', '≈\u202f').replaceAll(' sat', '\u00a0sat');
const totalOf = (amounts: readonly (Amount | undefined)[]): bigint =>
  amounts.reduce((sum, amount) => sum + msatOf(amount?.amountMsat), 0n);
const widthOf = (amount: Amount | undefined, wholeMsat: bigint): string =>
  `${100 * share(msatOf(amount?.amountMsat), wholeMsat)}%`;

export function Figure({ frame, label }: InFrame & { readonly label: string }) {
  const { lines, transactions, wallets } = frame;
  const wholeMsat = transactions?.map(({ outputs }) => totalOf(outputs.map(({ amount }) => amount))).reduce(larger, 0n);
  return (
    <figure class="lesson-figure" aria-label={label}>
      {lines.map((line, index) => (
        <NodeLine key={index} line={line} frame={frame} />
      ))}
      {transactions !== undefined && (
        <div class="figure-transactions">
          {transactions.map((each, index) => (
            <Transaction key={index} transaction={each} wholeMsat={wholeMsat ?? 0n} frame={frame} />
          ))}
        </div>
      )}
      {wallets !== undefined && (
        <div class="figure-wallets">
          <p class="figure-title">
            <Sign of="wallet" />
            {wallets.title}
          </p>
          <Shares
            shares={wallets.shares}
            wholeMsat={wallets.shares.map(({ amount }) => msatOf(amount.amountMsat)).reduce(larger, 0n)}
            frame={frame}
          />
        </div>
      )}
    </figure>
  );
}

const larger = (a: bigint, b: bigint): bigint => (a > b ? a : b);

function NodeLine({ line: { nodes, links }, frame }: InFrame & { readonly line: Line }) {
  const mostBlocks = Math.max(1, ...links.map(({ lock }) => lock?.blocksLeft ?? 0));
  return (
    <div class={`figure-line ${nodes.length > 2 ? 'long' : ''}`} style={{ '--links': links.length }}>
      {nodes.map((node, place) => {
        const [link, next] = [links[place], nodes[place + 1]];
        return (
          <Fragment key={node.name}>
            <Node node={node} frame={frame} />
            {link !== undefined && next !== undefined && (
              <Channel link={link} names={[node.name, next.name]} mostBlocks={mostBlocks} frame={frame} />
            )}
          </Fragment>
        );
      })}
    </div>
  );
}

function Node({ node: { name, isDown, secret, note }, frame }: InFrame & { readonly node: FigureNode }) {
  return (
    <div class={`figure-node ${isDown === true ? 'down' : ''}`} style={{ '--own': colourOf(name, frame) }}>
      <span class="figure-disc" aria-hidden="true">
        {name[0]?.toUpperCase()}
      </span>
      <div class="figure-below">
        <p>
          <b>{name}</b>
          {isDown === true && ' (offline)'}
        </p>
      </div>
      {note !== undefined && <p class="figure-remark">{short(note)}</p>}
      {secret !== undefined && (
        <p class="figure-above of-key">
          <Sign of="key" />
          <span class="hidden">knows the </span>
          {secret}
        </p>
      )}
    </div>
  );
}

function Channel(
  props: InFrame & { readonly link: Link; readonly names: readonly [string, string]; readonly mostBlocks: number },
) {
  const { link, names, frame } = props;
  const { balances, lock, arrow, note, isBroken } = link;
  const locked = lock?.isOpened === true ? undefined : lock?.amount;
  const wholeMsat = totalOf([...(balances ?? []), locked]);
  const [left, right] = names.map((name) => colourOf(name, frame));
  return (
    <div class="figure-link">
      <div class="figure-above">
        {arrow !== undefined && <p class="figure-arrow">{short(arrow)}</p>}
        {lock !== undefined && <Htlc lock={lock} to={names[1]} mostBlocks={props.mostBlocks} />}
      </div>
      {balances === undefined ? (
        <div class={`figure-wire ${isBroken === true ? 'broken' : ''}`} />
      ) : (
        <div class="figure-channel">
          <i style={{ width: widthOf(balances[0], wholeMsat), background: left }} />
          <i class="locked" style={{ width: widthOf(locked, wholeMsat) }} />
          <i style={{ width: widthOf(balances[1], wholeMsat), background: right }} />
        </div>
      )}
      <div class="figure-below">
        {balances !== undefined && (
          <p class="figure-balances">
            {balances.map(({ text }, side) => (
              <span key={side} style={{ color: side === 0 ? left : right }}>
                <small>{names[side]} </small>
                {short(text)}
              </span>
            ))}
          </p>
        )}
        {note !== undefined && <p class="muted">{short(note)}</p>}
      </div>
    </div>
  );
}

function Htlc({ lock, to, mostBlocks }: { readonly lock: Lock; readonly to: string; readonly mostBlocks: number }) {
  const { amount, expiry, blocksLeft, isOpened = false } = lock;
  return (
    <div class={`figure-lock ${isOpened ? 'opened' : ''}`}>
      <Sign of={isOpened ? 'opened' : 'lock'} />
      <p>
        <b>{short(amount.text)}</b> {isOpened ? `settled, paid to ${to}` : `locked for ${to}`}
      </p>
      {!isOpened && (
        <p class="figure-deadline">
          <i style={{ width: `${(100 * blocksLeft) / mostBlocks}%` }} />
          <b>{blocksLeft} blocks</b> left, to block {expiry}
        </p>
      )}
    </div>
  );
}

function Transaction({
  transaction,
  wholeMsat,
  frame,
}: InFrame & { readonly transaction: FigureTransaction; readonly wholeMsat: bigint }) {
  const { title, outputs, note, block, isRevoked, isChild } = transaction;
  return (
    <div class={`figure-place ${block === undefined ? '' : 'in-block'} ${isChild === true ? 'child' : ''}`}>
      <p class={block === undefined ? 'muted' : 'of-block'}>
        {block === undefined ? (
          'not on the chain'
        ) : (
          <>
            <Sign of="block" />
            on the chain, {block}
          </>
        )}
      </p>
      <div class="figure-transaction">
        <p class="figure-title">
          {title} {isRevoked === true && <b class="revoked">revoked</b>}
        </p>
        {note !== undefined && <p class="muted">{short(note)}</p>}
        <Shares shares={outputs} wholeMsat={wholeMsat} frame={frame} />
      </div>
    </div>
  );
}

function Shares({
  shares,
  wholeMsat,
  frame,
}: InFrame & { readonly shares: readonly Share[]; readonly wholeMsat: bigint }) {
  return (
    <ul class="figure-shares">
      {shares.map(({ owner, amount, note, isGone }, index) => (
        <li key={index} class={isGone === true ? 'gone' : undefined} style={{ '--own': colourOf(owner, frame) }}>
          <b>{owner}</b>
          <span class="figure-amount">
            <i style={{ width: widthOf(amount, wholeMsat), minWidth: amount.amountMsat === '0' ? 0 : undefined }} />
          </span>
          <b class="figure-sum">{short(amount.text)}</b>
          {note !== undefined && <span class="figure-note">{note}</span>}
        </li>
      ))}
    </ul>
  );
}
