using System.Globalization;

namespace Paxi.Node.Cli;

/// <summary>Lease IDs on the command line: hexadecimal, as in the keys of locks and in etcdctl.</summary>
internal static class LeaseText
{
    public const string Id = "a lease ID, in hexadecimal as paxi lease grant prints it";

    public static string Show(long id) => id.ToString("x", CultureInfo.InvariantCulture);

    public static bool TryId(string text, out long id) =>
        long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out id) && id != 0;
}
