using System.Buffers.Binary;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Abd;

/// <content>Reads and writes of clients.</content>
internal sealed partial class RegistersActor
{
    /// <summary>Commands of clients that may be here at a time, together.</summary>
    private const long MaxRequestBytes = 64 << 20;

    /// <summary>A version that is so many generations ahead is left to a replica that is as far: no client may move on all of them by a number of its own.</summary>
    private const long MaxAhead = 1_024;

    private readonly OverwrittenObjects _objects;
    private readonly RequestDesk _desk;
    private readonly RoundQueue<Item> _asking;
    private readonly RoundQueue<Item> _storing;
    private int _refreshing;

    private enum ItemKind
    {
        Read,
        Write,

        /// <summary>Nobody waits for the value: it is to be with a quorum, and here.</summary>
        Refresh,
    }

    private void OnPropose(Batch batch)
    {
        var latest = Now - _options.MaxWait;
        foreach (var request in _desk.Take(batch, isLate: _asking.Since < latest || _storing.Since < latest))
        {
            if (!_objects.TryFind(request.Body, out var key, out var isRead))
            {
                _desk.Answer(request, CommandStatus.Invalid, _objects.Result);
            }
            else if (isRead || request.Given.IsEmpty)
            {
                Ask(new Item(isRead ? ItemKind.Read : ItemKind.Write, request, _table.Find(key), default, 0));
            }
            else if (!BinaryPrimitives.TryReadInt64LittleEndian(request.Given.Span, out var number) || number <= 0)
            {
                _desk.Answer(request, CommandStatus.Invalid, "no replica has chosen this version");
            }
            else if (number >> 32 > _table.Generation + MaxAhead)
            {
                // This replica may have been away, or has not begun; others may have stored it.
                _desk.Drop(request);
            }
            else
            {
                var version = new RegisterVersion(number, new UInt128(request.Session, (ulong)request.Sequence));
                Store(new Item(ItemKind.Write, request, new Register(key, version, _objects.Kept(request.Body)), default, Generations.Of(version)));
            }
        }
    }

    private void OnRefresh(IReadOnlyList<Register> objects)
    {
        _refreshing += objects.Count;
        foreach (var register in objects)
        {
            Ask(new Item(ItemKind.Refresh, default, register, default, 0));
        }
    }

    private void Ask(Item item) => _asking.Add(item, item.Register.Object.Length, Now);

    private void Store(Item item) => _storing.Add(item, item.Register.Size, Now);

    private void BeginRounds()
    {
        var now = Now;
        while (_asking.Wait(now) == TimeSpan.Zero)
        {
            BeginAsking(_asking.Take(now));
        }

        while (_storing.Wait(now) == TimeSpan.Zero)
        {
            BeginStoring(_storing.Take(now));
        }

        if ((_asking.Wait(now) ?? _storing.Wait(now)) is { } wait && !Timers.IsTimerActive(QueueDue.Instance))
        {
            Timers.StartSingleTimer(QueueDue.Instance, QueueDue.Instance, wait);
        }
    }

    /// <summary>With what this replica has itself.</summary>
    private void BeginAsking(List<Item> items)
    {
        var self = _table.Generation > 0 ? VoteSet.Empty.With(_index) : VoteSet.Empty;
        var known = new Register[items.Count];
        for (var index = 0; index < known.Length; index++)
        {
            var register = _table.Find(items[index].Register.Object);
            items[index] = items[index] with { Register = register, Holders = self, Generation = _table.Generation };
            known[index] = register with { Command = null };
        }

        var round = new AskRound(new Ask(_context.Self, _rounds.Next(), _table.Generation, known), items) { Answered = self, Generation = _table.Generation };
        _rounds.Begin(round);
        EndAskingIfDone(round);
    }

    private void BeginStoring(List<Item> items)
    {
        var (holders, generation) = (items[0].Holders, items[0].Generation);
        foreach (var item in items)
        {
            (holders, generation) = (holders.Intersect(item.Holders), Math.Min(generation, item.Generation));
        }

        Register[] registers = [.. items.Select(static item => item.Register)];
        _rounds.Begin(new StoreRound(new Store(_context.Self, _rounds.Next(), generation, registers), items) { Answered = holders });
    }

    private void OnAnswered(AbdMessage answer)
    {
        if (answer.Generation > _table.Generation)
        {
            MoveOn(answer.Generation, answer.Generation);
        }

        if (!_rounds.TryTake<Round>(answer.Round, answer.From, out var round))
        {
            return;
        }

        switch (round)
        {
            case AskRound asking:
                asking.Take(_context.Quorums.IndexOf(answer.From), answer);
                EndAskingIfDone(asking);
                break;
            case StoreRound storing when Generations.IsRefused(storing.Question.Generation, answer.Generation):
                End(storing, _storing);
                storing.Items.ForEach(item => StoreAgain(item, answer.Generation));
                break;
            case StoreRound storing when storing.Items.TrueForAll(item => IsEnough(item, storing.Answered)):
                End(storing, _storing);
                storing.Items.ForEach(Serve);
                break;
            case ForgetRound forgetting:
                OnForgetAnswered(forgetting, answer.Generation);
                break;
        }
    }

    private void EndAskingIfDone(AskRound round)
    {
        if (!_context.Quorums.IsPhase1Quorum(round.Answered))
        {
            return;
        }

        End(round, _asking);
        Span<byte> given = stackalloc byte[sizeof(long)];
        foreach (var item in round.Items)
        {
            if (item.Kind == ItemKind.Write)
            {
                // The client gets the version, and comes back with it.
                BinaryPrimitives.WriteInt64LittleEndian(given, Generations.Next(item.Register.Version, round.Generation));
                _desk.Answer(item.Request, CommandStatus.Continue, given);
            }
            else if (item.Register.Command is null)
            {
                // There was no room for it in the answer.
                Ask(item);
            }
            else if (item.Register.Version.Number == 0 || IsEnough(item, item.Holders))
            {
                Serve(item);
            }
            else
            {
                Store(item);
            }
        }
    }

    private bool IsEnough(Item item, VoteSet holders) => _context.Quorums.IsPhase2Quorum(holders) && (item.Kind != ItemKind.Refresh || holders.Contains(_index));

    /// <summary>Somebody is too far for one of those that were to be stored together.</summary>
    private void StoreAgain(Item item, long generation)
    {
        if (item.Kind != ItemKind.Write)
        {
            Ask(item);
        }
        else if (Generations.IsRefused(item.Generation, generation))
        {
            // Another copy may have been stored in time, or this one by some.
            _desk.Answer(item.Request, CommandStatus.AlreadyAnswered, "");
        }
        else
        {
            Store(item);
        }
    }

    private void Serve(Item item)
    {
        if (item.Kind == ItemKind.Refresh)
        {
            if (--_refreshing == 0)
            {
                _context.Role(AbdProtocol.Sync).Tell(Refreshed.Instance, Self);
            }

            return;
        }

        _context.Observer.Serves(_context.Self, NameOf(item.Register), item.Register.Version);
        if (item.Kind == ItemKind.Read)
        {
            Read(item.Request, item.Register);
        }
        else
        {
            _objects.TryFind(item.Request.Body, out _, out _);
            _desk.Answer(item.Request, CommandStatus.Done, _objects.Result);
        }
    }

    private void Read(in ClientRequest request, in Register register)
    {
        var status = _objects.Read(register.Object, register.Command.GetValueOrDefault(), request.Body);
        _desk.Answer(request, status, _objects.Result);
    }

    /// <summary>Reads of whatever is here, which may be old.</summary>
    private void ReadHere(Batch batch)
    {
        foreach (var request in _desk.Take(batch))
        {
            if (_objects.TryFind(request.Body, out var key, out var isRead) && isRead)
            {
                Read(request, _table.Find(key));
            }
            else
            {
                _desk.Answer(request, CommandStatus.Invalid, "only a read can be answered by one replica alone");
            }
        }
    }

    /// <summary>Too few have answered for too long. The clients ask again.</summary>
    private void GiveUp(IReadOnlyList<Round> rounds)
    {
        foreach (var round in rounds)
        {
            switch (round)
            {
                case AskRound asking:
                    _asking.Open--;
                    asking.Items.ForEach(Drop);
                    break;
                case StoreRound storing:
                    _storing.Open--;
                    storing.Items.ForEach(Drop);
                    break;
                case ForgetRound forgetting when forgetting.Forgetting == _forgetting:
                    ForgetLater();
                    break;
            }
        }
    }

    private void Drop(Item item)
    {
        if (item.Kind == ItemKind.Refresh)
        {
            Ask(item);
        }
        else
        {
            _desk.Drop(item.Request);
        }
    }

    private void End(Round round, RoundQueue<Item> queue)
    {
        _rounds.End(round);
        queue.Open--;
    }

    /// <summary>A request with the version that it is about: for a read the greatest that was found.</summary>
    /// <param name="Holders">Who has it.</param>
    /// <param name="Generation">In which it was chosen, or the latest in which a holder has told of it.</param>
    private readonly record struct Item(ItemKind Kind, ClientRequest Request, Register Register, VoteSet Holders, long Generation)
    {
        /// <summary>With what another member has.</summary>
        public Item With(in Register held, int member, long generation) =>
            held.Version > Register.Version ? this with { Register = held with { Object = Register.Object }, Holders = VoteSet.Empty.With(member), Generation = generation }
            : held.Version < Register.Version ? this
            : this with { Register = Register with { Command = Register.Command ?? held.Command }, Holders = Holders.With(member), Generation = Math.Max(Generation, generation) };
    }

    private sealed class AskRound(Ask ask, List<Item> items) : Round(ask.Round, ask)
    {
        public List<Item> Items => items;

        /// <summary>The latest of those that have answered.</summary>
        public long Generation { get; set; }

        public void Take(int member, AbdMessage answer)
        {
            if (answer.Registers.Count != items.Count)
            {
                // No correct replica's.
                Answered = Answered.Without(member);
                return;
            }

            Generation = Math.Max(Generation, answer.Generation);
            for (var index = 0; index < items.Count; index++)
            {
                items[index] = items[index].With(answer.Registers[index], member, answer.Generation);
            }
        }
    }

    private sealed class StoreRound(Store store, List<Item> items) : Round(store.Round, store)
    {
        public new Store Question => store;

        public List<Item> Items => items;
    }

    /// <summary>What waits has waited for long enough.</summary>
    private sealed record QueueDue : INoSerializationVerificationNeeded
    {
        public static readonly QueueDue Instance = new();
    }
}
