using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;
using static Paxi.Protocols.WPaxos.WPaxosWire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The messages of a sweep.</summary>
internal static class SweepWire
{
    public static void Register(WireRegistry registry)
    {
        registry.Register<SweepStep>(WPaxosTags.SweepStep, WPaxosRoles.Sweeper, WriteSweepStep, ReadSweepStep);
        registry.Register<SweepAnswer>(WPaxosTags.SweepAnswer, WPaxosRoles.Sweeper,
            static (message, writer) => WriteStep(message.Sweep, message.Number, message.Staying, writer),
            static (ref reader, from) =>
                new(from, reader.UInt64(), ReadIndex(ref reader), ReadList(ref reader, 1, ReadIndex)));
        registry.Register<SweepCancelled>(WPaxosTags.SweepCancelled, WPaxosRoles.Sweeper,
            static (message, writer) =>
            {
                writer.UInt64(message.Sweep);
                writer.UInt64(message.Silent.Bits);
            },
            static (ref reader, from) => new(from, reader.UInt64(), new VoteSet(reader.UInt64())));
        registry.Register<ErasedSessionsRequest>(WPaxosTags.ErasedSessionsRequest, WPaxosRoles.Sweeper,
            static (_, _) => { }, static (ref _, from) => new(from));
        registry.Register<ErasedSessionsKnown>(WPaxosTags.ErasedSessionsKnown, WPaxosRoles.Sweeper,
            static (message, writer) => message.Sessions.Write(writer),
            static (ref reader, from) => new(from, ErasedSessions.Read(ref reader)));
        registry.Register<PartialStep>(WPaxosTags.PartialStep, WPaxosRoles.Sweeper,
            static (message, writer) =>
            {
                WriteSweepStep(message.Step, writer);
                writer.UInt64(message.Absent.Bits);
            },
            static (ref reader, from) => new(ReadSweepStep(ref reader, from), new VoteSet(reader.UInt64())));
        registry.Register<SweepRefused>(WPaxosTags.SweepRefused, WPaxosRoles.Sweeper,
            static (message, writer) =>
            {
                writer.UInt64(message.Sweep);
                writer.Bool(message.Objection == SweepObjection.Veto);
            },
            static (ref reader, from) =>
                new(from, reader.UInt64(), reader.Bool() ? SweepObjection.Veto : SweepObjection.CatchingUp));
        registry.Register<SweepsApplied>(WPaxosTags.SweepsApplied, WPaxosRoles.Sweeper,
            static (message, writer) => writer.UInt64(message.Voters.Bits),
            static (ref reader, from) => new(from, new VoteSet(reader.UInt64())));
        registry.Register<RetiringStep>(WPaxosTags.RetiringStep, WPaxosRoles.Sweeper,
            static (message, writer) =>
            {
                WriteSweepStep(message.Step, writer);
                WriteSessions(message.Step.Retired, writer);
                writer.UInt64(message.Absent.Bits);
            },
            static (ref reader, from) => new(
                ReadSweepStep(ref reader, from) with { Retired = ReadSessions(ref reader) },
                new VoteSet(reader.UInt64())));
        registry.Register<DeletingStep>(WPaxosTags.DeletingStep, WPaxosRoles.Sweeper,
            static (message, writer) =>
            {
                WriteSweepStep(message.Step, writer);
                writer.UInt64(message.Absent.Bits);
            },
            static (ref reader, from) =>
                new(ReadSweepStep(ref reader, from) with { Deletes = true }, new VoteSet(reader.UInt64())));
    }

    private static void WriteSweepStep(SweepStep step, WireWriter writer)
    {
        WriteStep(step.Sweep, step.Number, step.Staying, writer);
        WritePlaces(step.Candidates, writer);
    }

    private static SweepStep ReadSweepStep(ref WireReader reader, ReplicaId from) =>
        new(from, reader.UInt64(), ReadIndex(ref reader), ReadList(ref reader, 1, ReadIndex), ReadPlaces(ref reader));

    private static void WriteStep(ulong sweep, int number, IReadOnlyList<int> staying, WireWriter writer)
    {
        writer.UInt64(sweep);
        writer.VarInt(number);
        WriteList(staying, writer, static (index, writer) => writer.VarInt(index));
    }

    private static int ReadIndex(ref WireReader reader) => Number(ref reader, int.MaxValue);
}
