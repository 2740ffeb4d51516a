using System.Collections;
using System.Globalization;
using System.Runtime.Serialization;
using Akka.Actor;
using CsCheck;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.Tests;
using Xunit;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The binary forms of every message that WPaxos registers.</summary>
public sealed class WPaxosWireTests : IDisposable
{
    private const byte FirstTag = 64;
    private static readonly ReplicaId s_from = new(2, 3);
    private static readonly WireRegistry s_registry = WireRegistry.Of(WPaxosProtocol.WPaxos);
    private static readonly Gen<long> s_slots = Gen.Long[2, Validation.MaxSlot - 1];

    private static readonly Gen<TransactionId> s_ids =
        Gen.Select(Gen.ULong, Gen.Long[0, long.MaxValue], static (start, number) => new TransactionId(start, number));

    /// <summary>Places of at least three objects, in ascending order.</summary>
    private static readonly Gen<Place[]> s_places = Gen.Select(Gen.UInt, s_slots).Array[3, 9].Select(static all =>
        all.Select(static (one, at) => new Place(new($"k{at}"), new Ballot(one.Item1, s_from), one.Item2)).ToArray());

    private readonly ActorSystem _system = ActorSystem.Create("wire", Reference.Whole);

    public WPaxosWireTests() => WireExtension.Attach(_system, s_registry);

    public void Dispose() => _system.Terminate().Wait();

    /// <summary>A type that is registered and has no sample here has no test.</summary>
    [Fact]
    public void Every_registered_message_has_a_sample() => Assert.Equal(
        s_registry.Types.Where(static entry => entry.Tag >= FirstTag && entry.Type != typeof(QuotaNote))
            .Select(static entry => entry.Type.Name).Order(StringComparer.Ordinal),
        Samples().Select(static message => message.GetType().Name).Distinct().Order(StringComparer.Ordinal));

    [Fact]
    public void The_table_of_tags_lists_the_registered_messages_in_ascending_order() => Assert.Equal(
        s_registry.Types.Where(static entry => entry.Tag != 0 && entry.Type.Assembly == typeof(WPaxosTags).Assembly)
            .OrderBy(static entry => entry.Tag).Select(static entry => (entry.Type.Name, entry.Tag)),
        typeof(WPaxosTags).GetFields().OrderBy(static tag => tag.MetadataToken)
            .Select(static tag => (tag.Name, (byte)tag.GetRawConstantValue()!)));

    [Fact]
    public void Every_message_comes_back_as_it_was()
    {
        foreach (var message in Samples())
        {
            Assert.Equal(Text(message), Text(Read(Frame(message))));
        }
    }

    [Fact]
    public void Ranges_follow_the_released_forms_of_confirmations_and_holdings() => s_places.ForAll(100, places =>
    {
        var (confirmed, holdings) = (Samples().OfType<Confirmed>().First(), Samples().OfType<Holdings>().First());
        (IWireMessage, IWireMessage)[] pairs =
        [
            (confirmed, confirmed with { InRanges = [.. places.Select(static (place, at) => (at, place.Ballot))] }),
            (holdings,
                holdings with { Ranges = [.. places.Select(static at => new RangeBallot(at.Object, at.Ballot))] }),
        ];
        foreach (var (plain, withRanges) in pairs)
        {
            Assert.Equal(Body(plain), Body(withRanges)[..Body(plain).Length]);
            Assert.Equal(Text(RangesOf(withRanges)), Text(RangesOf(Read(Frame(withRanges)))));
            Assert.InRange(Body(withRanges).Length, 0, withRanges.SizeHint);
        }

        static object RangesOf(object message) => message is Confirmed one ? one.InRanges : ((Holdings)message).Ranges;
    });

    [Fact]
    public void Lease_holders_follow_the_released_form_of_a_promise() => Gen.ULong.ForAll(100, bits =>
    {
        var plain = Samples().OfType<Promise>().First();
        var promise = plain with { Holders = new LeaseHolders(new VoteSet(bits)) };
        Assert.Equal([.. Body(plain), .. bits == 0 ? [] : BitConverter.GetBytes(bits)], Body(promise));
        Assert.Equal(promise.Holders, Assert.IsType<Promise>(Read(Frame(promise))).Holders);
    });

    [Fact]
    public void A_chunk_of_commits_keeps_its_IDs() => s_ids.Array[2, 50].ForAll(100, ids =>
    {
        var sent = new CommitsKnown(s_from, ids[0], ids[..^1], ids.Length % 2 == 0 ? ids[^1] : null);
        Assert.Equal(Text(sent), Text(Read(Frame(sent))));
        Assert.InRange(Body(sent).Length, 0, sent.SizeHint);
    });

    [Fact]
    public void A_proposal_keeps_its_stamp() =>
        Gen.Select(Gen.ULong, Gen.Long[0, long.MaxValue], KeyValuePair.Create).Array[0, 20].ForAll(50, retired =>
        {
            var plain = Samples().OfType<Decided>().First();
            var stamp = new SweepStamp(1 + retired.Length, retired);
            var sent = plain with { Proposals = [.. plain.Proposals.Select(one => one with { Stamp = stamp })] };
            var read = Assert.IsType<Decided>(Read(Frame(sent)));
            Assert.Equal(Text(sent), Text(read));
            Assert.All(read.Proposals, one => Assert.Equal(stamp, one.Stamp));
            Assert.InRange(Body(sent).Length, 0, sent.SizeHint);
        });

    [Fact]
    public void A_part_and_a_cleanup_keep_their_changes_and_drops() =>
        Gen.Select(s_ids, s_places, Gen.Byte.Array[0, 40].Array[0, 5], s_slots.Array[0, 70]).ForAll(100, sample =>
        {
            var (id, places, changes, drops) = sample;
            var part = new Share(ShareKind.Part, id, places, Batch.NoOp, [.. changes.Select(static one => one)])
            {
                HasChanges = true,
                Drops = drops,
            };
            var cleanup = part.Of(ShareKind.Cleanup) with { Drops = drops };
            var sent = new Decided(s_from, [new(places[0], Batch.NoOp, part), new(places[0], Batch.NoOp, cleanup)]);

            var read = Assert.IsType<Decided>(Read(Frame(sent)));

            Assert.Equal(Text(sent), Text(read));
            Assert.Equal([(true, Text(drops)), (false, Text(drops))],
                read.Proposals.Select(static one => (one.Share!.HasChanges, Text(one.Share.Drops))));
            Assert.InRange(Body(sent).Length, 0, sent.SizeHint);
        });

    [Fact]
    public void A_header_keeps_its_receipts_and_its_tie() => Gen.Select(
        Gen.Select(s_ids, s_slots, s_places, static (id, slot, others) => new Receipt(id, slot, others)).Array[0, 6],
        s_places, Gen.Bool).ForAll(100, sample =>
    {
        var (receipts, places, isTied) = sample;
        var header = new StateHeader(isTied ? new(ShareKind.Commit, default, places, Batch.NoOp, []) : null, receipts);
        var states = new ReplicatedObjects(new KeyValueStore(), new SessionLimits());
        var (whole, state) = (new WireWriter(), new WireWriter());
        WPaxosWire.WriteWithHeader(places[0].Object, states, header, whole);
        states.WriteObject(places[0].Object, state.Buffer);

        var read = WPaxosWire.ReadHeader(whole.WrittenMemory);

        Assert.Equal(Text(header), Text(read.Header));
        Assert.Equal(state.ToArray(), read.State.ToArray());
        for (var length = 0; length < whole.Length - state.Length; length += 7)
        {
            Assert.Throws<WireFormatException>(() => WPaxosWire.ReadHeader(whole.WrittenMemory[..length]));
        }
    });

    [Fact]
    public void Only_the_parts_and_cleanups_that_an_owner_proposes_are_valid() => s_places.ForAll(100, named =>
    {
        var ballot = new Ballot(1, s_from);
        Place[] places = [.. named.Select(place => place with { Ballot = ballot })];
        var commands = BatchWriter.Block(1, 1, [(1, default)]);
        var primary = new Share(ShareKind.Part, default, places, Batch.NoOp, []) { HasChanges = true };
        var other = primary with { Places = [places[0], places[^1]] };
        var cleanup = new Share(ShareKind.Cleanup, default, [new Place(places[0].Object, default, 0)], Batch.NoOp, []);
        Proposal[] valid = [In(places[0], commands, primary), In(places[^1], Batch.NoOp, other), At(cleanup)];
        Proposal[] invalid =
        [
            At(primary),
            In(places[0], commands, primary with { Places = [places[0]] }),
            In(places[0], commands, primary with { Places = [.. Enumerable.Reverse(places)] }),
            In(places[0], commands, primary with { Command = commands }),
            In(places[0] with { Slot = places[0].Slot + 1 }, commands, primary),
            In(places[0], commands, primary) with { Decided = places[0].Slot - 2 },
            In(places[^1], commands, other),
            In(places[^1], Batch.NoOp, primary),
            In(places[1], Batch.NoOp, other),
            In(places[0], commands, cleanup),
            In(places[1], Batch.NoOp, cleanup),
            At(cleanup with { Places = places }),
            At(cleanup with { States = [new byte[1]] }),
        ];

        Assert.All(valid, static proposal => Assert.True(Validation.IsProposal(proposal, s_from)));
        Assert.All(invalid, static proposal => Assert.False(Validation.IsProposal(proposal, s_from)));

        Proposal At(Share share) => In(places[0], Batch.NoOp, share);

        static Proposal In(Place place, Batch batch, Share share) => new(place, batch, share, place.Slot - 1);
    });

    [Fact]
    public void Only_the_mode_leader_or_the_mark_of_an_only_copy_follows_a_forwarded_batch()
    {
        var plain = new ForwardBatch(s_from, 1, BatchWriter.Block(1, 1, [(1, new byte[] { 1 })]));
        var leased = plain with { Mode = ReadMode.Leader };
        Assert.Equal([.. Body(plain), (byte)ReadMode.Leader], Body(leased));
        Assert.Equal(ReadMode.Leader, Assert.IsType<ForwardBatch>(Read(Frame(leased))).Mode);
        Assert.False(Assert.IsType<ForwardBatch>(Read(Frame(plain))).IsOnlyCopy);
        Assert.True(Assert.IsType<ForwardBatch>(Read(Frame(plain with { IsOnlyCopy = true }))).IsOnlyCopy);
        Assert.True(Refuses(Frame(TagOf(plain), [.. Body(plain), (byte)ReadMode.Any])));
    }

    /// <summary>The links cut envelopes by it, so that they fit a frame.</summary>
    [Fact]
    public void No_message_is_longer_than_it_says()
    {
        var name = new ObjectKey(new string('n', KeyValueStore.MaxKeyBytes));
        var ballot = new Ballot(uint.MaxValue, s_from);
        Refused[] refused = [.. Enumerable.Range(0, 1024).Select(index => new Refused(index, name, ballot))];
        foreach (var message in Samples().Append(new Accepted(s_from, 1, 2, refused)).Append(new Confirmed(s_from, 1, 2, refused)))
        {
            Assert.True(Body(message).Length <= message.SizeHint, $"{message.GetType().Name} has {Body(message).Length} bytes and says {message.SizeHint}");
        }
    }

    [Fact]
    public void A_message_that_is_cut_off_is_refused()
    {
        foreach (var message in Samples())
        {
            var (tag, body) = (TagOf(message), Body(message));
            for (var length = 0; length < body.Length; length++)
            {
                var cut = Frame(tag, body[..length]);
                Assert.True(Refuses(cut), $"{message.GetType().Name} is read from {length} of its {body.Length} bytes");
            }
        }
    }

    /// <summary>Wherever a number stands there is an absurd one.</summary>
    [Fact]
    public void An_absurd_count_costs_no_memory()
    {
        foreach (var message in Samples())
        {
            var (tag, body) = (TagOf(message), Body(message));
            for (var at = 0; at < body.Length; at++)
            {
                var frame = Frame(tag, [.. body[..at], 0xFF, 0xFF, 0xFF, 0xFF, 0x07, .. body[(at + 1)..]]);
                var before = GC.GetAllocatedBytesForCurrentThread();
                Refuses(frame);
                Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 500_000, $"{message.GetType().Name} allocates by the number at {at}");
            }
        }
    }

    private static List<IWireMessage> Samples()
    {
        var (low, high) = (new Ballot(3, new ReplicaId(1, 2)), new Ballot(uint.MaxValue, s_from));
        var (key, other) = (new ObjectKey("x"), new ObjectKey("yy"));
        Place[] places = [new(key, low, 5), new(other, high, long.MaxValue)];
        var batch = BatchWriter.Block(ulong.MaxValue, 1, [(1, new byte[] { 1, 2, 3 })]);
        Share Share(ShareKind kind, Batch command, params ReadOnlyMemory<byte>[] states) => new(kind, new TransactionId(ulong.MaxValue, 17), places, command, states);
        Proposal[] proposals =
        [
            new(places[0], batch, Decided: 4),
            new(places[0], Batch.NoOp) { Stamp = new(9, [new(7, 3)]) },
            new(places[1], Batch.NoOp, Share(ShareKind.Hold, batch, new byte[] { 7 }, default(ReadOnlyMemory<byte>)), 9),
            new(places[0], batch, Share(ShareKind.Commit, Batch.NoOp, default(ReadOnlyMemory<byte>), new byte[] { 8, 9 }), 2),
            new(places[1], Batch.NoOp, Share(ShareKind.Hold, Batch.NoOp, new byte[] { 7 }, new byte[] { 8 }) with { HasChanges = true }, 9),
            new(places[0], Batch.NoOp, Share(ShareKind.Commit, Batch.NoOp) with { HasChanges = true }, 2),
            new(places[1], batch, Share(ShareKind.Release, Batch.NoOp), 1),
            new(places[1], Batch.NoOp, Share(ShareKind.Abandon, Batch.NoOp), 1),
            new(places[0], batch, Share(ShareKind.Part, Batch.NoOp, new byte[] { 7 }) with { HasChanges = true }, 4),
            new(places[1], Batch.NoOp, Share(ShareKind.Cleanup, Batch.NoOp) with { Drops = [1, long.MaxValue] }, 1),
        ];
        return
        [
            new Prepare(s_from, key, high, 11),
            new Promise(s_from, key, low, 11, false, 3, 4, proposals),
            new Reject(s_from, key, low, high),
            new Accepts(s_from, ulong.MaxValue, 12, proposals, places),
            new Accepted(s_from, ulong.MaxValue, 12, [new Refused(1, key, low), new Refused(2, other, high)]),
            new Confirm(s_from, ulong.MaxValue, 13, places),
            new Confirmed(s_from, ulong.MaxValue, 13, [new Refused(1, other, high)]),
            new PrepareRange(s_from, new(other, high)),
            new RangePromise(s_from, new(key, low), KeyFilter.FromBits([1, 2, 4, 8])!),
            new HigherRange(s_from, new(default, low)),
            new Renew(s_from, ulong.MaxValue, TimeSpan.MaxValue, ulong.MaxValue, 16),
            new Renewed(s_from, ulong.MaxValue, TimeSpan.MaxValue, ulong.MaxValue, 16, places),
            new ReleaseLease(s_from, ulong.MaxValue),
            new DecidedUpTo(s_from, places),
            new Decided(s_from, proposals),
            new Handover(s_from, other, low),
            new StateRequest(s_from, places),
            new ObjectState(s_from, places[0], new byte[] { 4, 5 }),
            new BulkStateRequest(s_from, 3, places),
            new BulkStates(s_from, 3, 2, [new ObjectState(s_from, places[0], new byte[] { 4, 5 })]),
            new CopyAdvanced(s_from, 7),
            new CommitsRequest(s_from, new(ulong.MaxValue, 17)),
            new CommitsKnown(s_from, default, [new(1, 2), new(3, long.MaxValue)], new(ulong.MaxValue, 17)),
            new CommitsKnown(s_from, new(ulong.MaxValue, 17), [], Next: null),
            new PeerHeartbeat(s_from, 8, ulong.MaxValue),
            new NoQuorum(s_from, HearsYou: true),
            new PartialHeartbeat(new PeerHeartbeat(s_from, 3, ulong.MaxValue), new(5)),
            new HeartbeatDeferred(s_from, uint.MaxValue),
            new LevelSupported(s_from, 5),
            new InitialPartRequest(s_from, new string('a', 64), 3),
            new InitialPart(s_from, new string('a', 64), 3, new byte[] { 1, 2 }),
            new HistoryRequest(s_from, 3, 9),
            new HistoryPage(s_from, 3, 9, [new(9, 3, new byte[] { 1, 2 })], new byte[] { 4 }),
            new Demand(s_from, PerSecond: 70_000),
            new Claims(s_from, RoundTripMilliseconds: [49], [1, ulong.MaxValue]),
            new CoverageQuery(s_from, ulong.MaxValue, 13, places),
            new CoverageKnown(s_from, ulong.MaxValue, 13, [SlotCoverage.Covered, SlotCoverage.Empty]),
            new StatePart(s_from, new Place(new ObjectKey("k"), new Ballot(3, s_from), 7), IsHeader: true, new byte[9]),
            new DiskNote(s_from, 1L << 28),
            new DiskNote(s_from, 1L << 29) { Limit = (new ReplicaId(2, 3), 5000) },
            new LockUsageNote(s_from, 1L << 40),
            new RangeQuestion(s_from, ulong.MaxValue, new ScanKeys(KeyRange.Prefix("x")) { Limit = 7, KeysOnly = true }),
            new RangeAnswer(s_from, ulong.MaxValue, 3, [new(key, 0, null), new(other, 2, [4]) { Digest = 5 }], other),
            new TableRequest(s_from, -1, default),
            new TableRequest(s_from, CatchUpWire.Buckets - 1, other),
            new TableDigests(s_from, [1, ulong.MaxValue]),
            new TableEntries(s_from, 9, true, places),
            new Announced(s_from, ulong.MaxValue, 14, ulong.MaxValue, HasCaughtUp: true),
            new SweepStep(s_from, ulong.MaxValue, 2, [0, 300], [new Place(new ObjectKey("k"), default, 9)]),
            new SweepAnswer(s_from, 3, int.MaxValue, [8191]),
            new SweepCancelled(s_from, 3, new VoteSet(5)),
            new PartialStep(new SweepStep(s_from, 3, 2, [1], []), new VoteSet(4)),
            new RetiringStep(new SweepStep(s_from, 3, 1, [], []) { Retired = [new(7, long.MaxValue)] }, new VoteSet(4)),
            new DeletingStep(new SweepStep(s_from, 3, 1, [], []) { Deletes = true }, new VoteSet(4)),
            new SweepRefused(s_from, 3, SweepObjection.CatchingUp),
            new SweepsApplied(s_from, new VoteSet(6)),
            new ErasedSessionsRequest(s_from),
            new ErasedSessionsKnown(s_from, ErasedSessions.None.With([new(7, 9), new(8, 10)], [], 5, 1)),
            new RecentRequest(s_from, 15, new VoteSet(ulong.MaxValue), int.MaxValue),
            new RecentSlots(s_from, 15, true, places),
            new HoldingsRequest(s_from, 7, 8, 9),
            new Holdings(s_from, 7, ulong.MaxValue, 1, 2, 3, 4, true, [new Holding(key, low, 5, proposals), new Holding(other, high, 0, [])]),
        ];
    }

    private static byte TagOf(IWireMessage message) => s_registry.Types.Single(entry => entry.Type == message.GetType()).Tag;

    private byte[] Frame(IWireMessage message)
    {
        var envelope = new Envelope(s_from, 0, [message]);
        return _system.Serialization.FindSerializerFor(envelope).ToBinary(envelope);
    }

    /// <summary>Behind the envelope's head, 9 bytes, and the tag and the length, 5.</summary>
    private byte[] Body(IWireMessage message) => Frame(message)[14..];

    private static byte[] Frame(byte tag, byte[] body) => [3, 0, 2, 0, 0, 0, 0, 0, 1, tag, .. BitConverter.GetBytes(body.Length), .. body];

    private IWireMessage Read(byte[] frame) => Assert.IsType<Envelope>(_system.Serialization.Deserialize(frame, PaxiSerializer.FixedIdentifier, "E")).Messages.Single();

    private bool Refuses(byte[] frame)
    {
        try
        {
            _system.Serialization.Deserialize(frame, PaxiSerializer.FixedIdentifier, "E");
            return false;
        }
        catch (SerializationException)
        {
            return true;
        }
    }

    /// <summary>By content: lists inside records are not equal by themselves.</summary>
    private static string Text(object? value) => value switch
    {
        null => "null",
        ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
        ObjectKey key => key.ToString(),
        KeyFilter filter => Convert.ToHexString(filter.Bits),
        ErasedSessions sessions => $"{sessions.Floor} {sessions.Count} {sessions.HighestOf(8)}",
        Batch batch => $"{batch.Count}:{Convert.ToHexString(batch.Payload.Span)}",
        IEnumerable list and not string => $"[{string.Join(",", list.Cast<object?>().Select(Text))}]",
        Ballot or ReplicaId or ScanKeys => value.ToString()!,
        _ when value.GetType() is { IsPrimitive: false, IsEnum: false } type && type.Namespace!.StartsWith("Paxi", StringComparison.Ordinal) =>
            $"{type.Name}({string.Join(",", type.GetProperties().Select(property => $"{property.Name}={Text(property.GetValue(value))}"))})",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };
}
