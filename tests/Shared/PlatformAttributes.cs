using System.Net.Sockets;
using Xunit;

namespace Paxi.Tests;

/// <summary>A test that is skipped on other systems than Linux.</summary>
internal sealed class LinuxFactAttribute : FactAttribute
{
    public LinuxFactAttribute() => Skip = SkipReason;

    public static string? SkipReason =>
        OperatingSystem.IsLinux() ? null : "This test uses /proc, /dev, signals or Linux sockets. Run it on Linux.";
}

/// <inheritdoc cref="LinuxFactAttribute"/>
internal sealed class LinuxTheoryAttribute : TheoryAttribute
{
    public LinuxTheoryAttribute() => Skip = LinuxFactAttribute.SkipReason;
}

/// <summary>A test that is skipped on Windows.</summary>
internal sealed class UnixFactAttribute : FactAttribute
{
    public UnixFactAttribute() => Skip = OperatingSystem.IsWindows()
        ? "This test uses Unix file modes, named pipes or symbolic links. Run it on Linux or macOS."
        : null;
}

/// <summary>A test that is skipped on a machine without IPv6.</summary>
internal sealed class IPv6FactAttribute : FactAttribute
{
    public IPv6FactAttribute() =>
        Skip = Socket.OSSupportsIPv6 ? null : "This test listens on [::1]. Enable IPv6 to run it.";
}
