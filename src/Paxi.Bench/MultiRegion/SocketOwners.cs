using System.Globalization;

namespace Paxi.Bench.MultiRegion;

/// <summary>Finds the process at the other end of a loopback connection, by Linux's <c>/proc</c>.</summary>
internal static class SocketOwners
{
    /// <summary>A .NET client's connection to an IPv4 address can be in the table of IPv6.</summary>
    private static readonly string[] s_tables = ["/proc/net/tcp", "/proc/net/tcp6"];

    /// <summary>Which of these processes has connected from one port to another; null if none of them has.</summary>
    public static int? Find(int fromPort, int toPort, IEnumerable<int> processes)
    {
        var (from, to) = (Hexadecimal(fromPort), Hexadecimal(toPort));

        // In a row, field 1 is the local address, field 2 the remote one, and field 9 the inode of the socket.
        var socket = s_tables.Where(File.Exists).SelectMany(File.ReadLines)
            .Where(line => line.Contains(from, StringComparison.Ordinal))
            .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(fields => fields[1].EndsWith(from, StringComparison.Ordinal)
                && fields[2].EndsWith(to, StringComparison.Ordinal) && fields[9] != "0")
            .Select(static fields => $"socket:[{fields[9]}]")
            .FirstOrDefault();
        return socket is null
            ? null
            : processes.Cast<int?>().FirstOrDefault(process => OwnsSocket(process!.Value, socket));
    }

    private static string Hexadecimal(int port) => string.Create(CultureInfo.InvariantCulture, $":{port:X4}");

    private static bool OwnsSocket(int process, string socket)
    {
        try
        {
            return Directory.EnumerateFileSystemEntries(FormattableString.Invariant($"/proc/{process}/fd"))
                .Any(path => new FileInfo(path).LinkTarget == socket);
        }
        catch (Exception ended) when (ended is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
