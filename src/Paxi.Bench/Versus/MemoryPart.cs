using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Paxi.Bench.Measurement;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Bench.Versus;

/// <summary>The memory of members that were given many keys, each once, in transactions. Nothing is compacted or collected for it.</summary>
internal static class MemoryPart
{
    private const char Prefix = 'm';
    private const int Clients = 16;

    /// <summary>etcd takes 128.</summary>
    private const int Puts = 100;

    public static void Announce(VersusSpec spec, TextWriter output)
    {
        output.WriteLine($"memory: a member with {spec.MemoryKeys:N0} keys of 10 bytes and values of {spec.ValueBytes}, after {spec.MemoryRest} s of rest; "
            + "MiB, median (least to most) of the three");
        output.WriteLine($"  system {"keys",10} loaded s {"empty",6} {"resident",-22} {"of that not files",-22} peak");
    }

    public static async Task<IFinding> RunAsync(VersusSpec spec, Contender system, TextWriter output, CancellationToken cancellation)
    {
        using var session = await system.ConnectAsync(Math.Min(Clients, spec.Connections), cancellation);
        var empty = Mebibytes(system, "VmRSS:");
        var value = ByteString.CopyFrom(Session.Value(spec.ValueBytes));
        var start = Stopwatch.GetTimestamp();
        await Session.LoopAsync(Clients, async (client, step) =>
        {
            var request = new TxnRequest();
            for (var key = step * Puts; key < Math.Min(spec.MemoryKeys, (step + 1) * Puts); key++)
            {
                request.Success.Add(new RequestOp { Put = new PutRequest { Key = Session.Key(Prefix, key), Value = value } });
            }

            // One that fails shows in the count.
            return request.Success.Count > 0 && await session.TransactAsync(client, request) is not null;
        }, cancellation);
        var loaded = Stopwatch.GetElapsedTime(start).TotalSeconds;
        await Task.Delay(TimeSpan.FromSeconds(spec.MemoryRest), cancellation);
        var (resident, anonymous, peak) = (Mebibytes(system, "VmRSS:"), Mebibytes(system, "RssAnon:"), Mebibytes(system, "VmHWM:"));
        var keys = await session.CountAsync(Prefix, cancellation);
        output.WriteLine($"  {system.Name,-6} {keys,10:N0} {loaded,8:0.0} {empty.Median,6:0} {resident.Show("0"),-22} {anonymous.Show("0"),-22} {peak.Show("0")}");
        return new Finding(system.Name, keys, loaded, empty, resident, anonymous, peak, keys == spec.MemoryKeys);
    }

    /// <summary>As Linux tells it.</summary>
    private static Spread Mebibytes(Contender system, string field) => Spread.Of(system.Processes.Select(member =>
        File.ReadLines($"/proc/{member.Id}/status").FirstOrDefault(line => line.StartsWith(field, StringComparison.Ordinal)) is { } found
            ? double.Parse(found[field.Length..^"kB".Length], CultureInfo.InvariantCulture) / 1024
            : 0));

    /// <param name="AnonymousMib">Without mapped files, such as the program and the database of etcd.</param>
    private sealed record Finding(
        string System, long Keys, double LoadSeconds, Spread EmptyMib, Spread ResidentMib, Spread AnonymousMib, Spread PeakMib, bool IsSound) : IFinding;
}
