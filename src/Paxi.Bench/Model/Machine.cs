namespace Paxi.Bench.Model;

/// <summary>The cost of a message at a node, in the Paxi paper's model. Times are in milliseconds.</summary>
/// <remarks>The presets are from the authors' <c>ppm</c> scripts: a 980 Mb/s link and 100-byte messages.</remarks>
/// <param name="Outgoing">t_o: processor time to serialize a message, once for a broadcast.</param>
/// <param name="Incoming">t_i: processor time to receive a message.</param>
/// <param name="MessageBytes">s_m: the size of a message.</param>
/// <param name="LinkBitsPerSecond">b: the bandwidth.</param>
internal sealed record Machine(double Outgoing, double Incoming, double MessageBytes, double LinkBitsPerSecond)
{
    /// <summary>A small virtual machine.</summary>
    public static Machine T2Small { get; } = new(Outgoing: 0.001, Incoming: 0.025, MessageBytes: 100, LinkBitsPerSecond: 980e6);

    /// <summary>The faster machine in the scripts of Paxi's authors: twice as fast.</summary>
    public static Machine M5Large { get; } = T2Small with { Outgoing = 0.0005, Incoming = 0.0125 };

    /// <summary>s_m / b: how long a message holds the link.</summary>
    public double Transmission => MessageBytes * 8 / LinkBitsPerSecond * 1000;

    /// <summary>Adjusts for the dependencies of EPaxos: twice the CPU time, and 10 % larger messages.</summary>
    public Machine WithDependencies() => this with { Outgoing = 2 * Outgoing, Incoming = 2 * Incoming, MessageBytes = 1.1 * MessageBytes };
}
