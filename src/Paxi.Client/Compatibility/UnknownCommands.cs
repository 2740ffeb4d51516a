using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Core.Commands;

namespace Paxi.Client.Compatibility;

/// <summary>
/// Recognizes the errors with which earlier releases reject a store command that they do not know. Release 0.1.0 knows
/// none of them. Among others, 0.2.0 lacks scans of per-object protocols and the large encoding (code 31), and both
/// 0.2.0 and 0.3.0 lack the extended encoding (code 33).
/// </summary>
internal static class UnknownCommands
{
    public static bool IsRefusalOf(Command? command, ReadOnlySpan<byte> refusal) =>
        refusal.SequenceEqual(StoreRequest.Unknown) || RefusesLaterCommand(command, refusal)
        || RefusesEncoding(refusal);

    private static bool RefusesLaterCommand(Command? command, ReadOnlySpan<byte> refusal) =>
        command is StoreCommand store
        && StoreCommandTable.Of(store) is { IsOfClients: true, Level: > FeatureLevel.Revisions }
        && StoreRefusals.IsUnknown(Encoding.UTF8.GetString(refusal));

    private static bool RefusesEncoding(ReadOnlySpan<byte> refusal) =>
        refusal.SequenceEqual("31 is not a command of the key-value store"u8)
        || refusal.SequenceEqual("33 is not a command of the key-value store"u8);
}
