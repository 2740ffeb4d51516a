using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>Whether a replica agrees to the commands of a <see cref="FeatureLevel"/>.</summary>
internal enum LevelAgreement : byte
{
    /// <summary>The replica objects, for example because it has <c>store.revisions = off</c>.</summary>
    Withheld,

    /// <summary>The replica can execute the commands.</summary>
    Given,

    /// <summary>No further voter needs to be asked. The receiver stores that permanently.</summary>
    GivenByAll,
}

/// <summary>
/// A gateway of release 1f541300 asks the voters with this note before it admits the first command of a
/// <see cref="FeatureLevel"/>. Every supported release executes all of those levels, so this release only answers.
/// </summary>
/// <param name="Asks">Whether the sender wants a note in reply.</param>
internal record LevelAgreementNote(ReplicaId From, LevelAgreement LevelAgreement, bool Asks)
    : IWireMessage, IAdmissionMessage
{
    private const byte Tag = 7;
    private const byte LevelTag = 31;

    public FeatureLevel Level => this is LevelNote note ? note.Higher : FeatureLevel.Revisions;

    public static void Register(WireRegistry registry)
    {
        registry.Register<LevelAgreementNote>(
            Tag, KernelRoles.Gateway, Write, static (ref WireReader reader, ReplicaId from) =>
            new LevelAgreementNote(from, ReadAgreement(ref reader), reader.Bool()));
        registry.Register<LevelNote>(
            LevelTag, KernelRoles.Gateway, Write, static (ref WireReader reader, ReplicaId from) =>
            new LevelNote(from, ReadAgreement(ref reader), reader.Bool(), (FeatureLevel)reader.Byte()));
    }

    /// <summary>Sends this replica's agreement, if the sender has asked for it.</summary>
    public void Answer(ReplicaContext context, LevelAgreement agreement)
    {
        if (Asks && Level <= FeatureLevel.Supported)
        {
            context.Links.Send(From, this with { From = context.Self, LevelAgreement = agreement, Asks = false });
        }
    }

    private static LevelAgreement ReadAgreement(ref WireReader reader) =>
        (LevelAgreement)reader.Byte((byte)LevelAgreement.GivenByAll);

    private static void Write(LevelAgreementNote note, WireWriter writer)
    {
        writer.Byte((byte)note.LevelAgreement);
        writer.Bool(note.Asks);
        if (note is LevelNote)
        {
            writer.Byte((byte)note.Level);
        }
    }
}

/// <summary>The note for a level above revisions. It has its own tag.</summary>
internal sealed record LevelNote(ReplicaId From, LevelAgreement LevelAgreement, bool Asks, FeatureLevel Higher)
    : LevelAgreementNote(From, LevelAgreement, Asks);
