using Paxi.TestKit.Ports;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>A place where processes run.</summary>
/// <param name="Name">Its host name or IP address.</param>
/// <param name="Launcher">The words before a command that make it run there.</param>
internal sealed record Host(string Name, string[] Launcher)
{
    /// <summary>The last byte of its address, by which the <see cref="Router"/> knows it.</summary>
    public byte Number { get; set; }

    public string NewAddress() => $"{Name}:{FreePorts.Take(1)[0]}";
}

/// <summary>The hosts of one seed.</summary>
internal interface INetwork
{
    /// <summary>Null if the test has no control over the packets.</summary>
    Router? Router { get; }

    /// <param name="owner">The ID of the replica that runs there, by which delays and cuts apply.</param>
    Host AddHost(string owner);

    string IpOf(Host host);

    /// <summary>Gives the host an unused IP address, to which its name resolves from now on.</summary>
    void ChangeIpAddress(Host host);
}
