using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Store;

/// <summary>
/// Encodes a <see cref="StoreRefusal"/> in the error text of an invalid or refused command: one line, followed by
/// <c>[fault 3, oldest 12, revision 40]</c>. This text is part of the wire format.
/// </summary>
internal static partial class StoreRefusals
{
    public const string NotBegun =
        "revisions have not begun: every voter must be of a version that has them, and must have said so";

    /// <summary>The start of the line of a refusal with <see cref="StoreRefusal.IsReset"/>.</summary>
    public const string Reset = "the store was reset";

    /// <summary>The start of the line of a refusal because the result would exceed a page.</summary>
    public const string LargeResult = "a result has at most";

    /// <summary>The start of the line of a refusal because a range has too many keys to delete.</summary>
    public const string ManyDeleted = "a command deletes at most";

    /// <summary>The start of the line of a refusal because a command compares, sorts or deletes too much.</summary>
    public const string ManyVisited = "a command visits at most";

    /// <summary>Follows the first byte of a command that the store does not know.</summary>
    public const string NotACommand = "is not a command of the key-value store";

    /// <summary>Creates the exception that the store throws.</summary>
    public static InvalidCommandException Of(StoreFault fault, string line, long oldest = 0, long revision = 0) =>
        new(Reason(fault, line, oldest, revision));

    /// <summary>Creates the body of a gateway's reply with the status invalid or refused.</summary>
    public static byte[] Body(StoreFault fault, string line) => Encoding.UTF8.GetBytes(Reason(fault, line, 0, 0));

    /// <summary>
    /// The error of a store without revisions. It has the same text as for an unknown command, because sessions store
    /// the text, and a replay of a stored log must give the same one.
    /// </summary>
    public static InvalidCommandException Unknown(StoreCode code) =>
        new(string.Create(CultureInfo.InvariantCulture, $"{(byte)code} {NotACommand}"));

    /// <summary>
    /// Parses the error text of a <see cref="StoreCommand"/> into a refusal and its message. If the text is not a
    /// refusal, returns null and the unchanged text.
    /// </summary>
    public static StoreRefusal? Read(string reason, out string line)
    {
        if (IsUnknown(reason))
        {
            line = NotBegun;
            return new StoreRefusal(StoreFault.NotBegun, 0);
        }

        var match = FaultSuffix().Match(reason);
        line = match.Success ? reason[..match.Index] : reason;
        var isReset = reason.StartsWith(Reset, StringComparison.Ordinal);
        return match.Success
            ? new StoreRefusal((StoreFault)Number(1), Number(2)) { Revision = Number(3), IsReset = isReset }
            : null;

        long Number(int group) => long.Parse(match.Groups[group].ValueSpan, CultureInfo.InvariantCulture);
    }

    /// <summary>Whether the reason is that of <see cref="Unknown"/>.</summary>
    public static bool IsUnknown(string reason) => UnknownCommand().IsMatch(reason);

    private static string Reason(StoreFault fault, string line, long oldest, long revision) =>
        string.Create(
            CultureInfo.InvariantCulture, $"{line} [fault {(byte)fault}, oldest {oldest}, revision {revision}]");

    [GeneratedRegex(@" \[fault ([0-9]{1,2}), oldest ([0-9]{1,18}), revision ([0-9]{1,18})\]$")]
    private static partial Regex FaultSuffix();

    [GeneratedRegex("^[0-9]{1,3} " + NotACommand + "$")]
    private static partial Regex UnknownCommand();
}
